import { expect, test } from "bun:test";
import { cloudJoinError } from "./cloud-join.ts";

function commandFor(entry) {
  return JSON.parse(/ with ("exec=.*")$/.exec(cloudJoinError(entry))[1]).slice("exec=".length);
}

test.each([
  [
    "provider=aws region=eu-west-1 tag_key=role tag_value=consul secret_access_key=canary",
    `aws ec2 describe-instances --region eu-west-1 --filters '[{"Name":"tag:role","Values":["consul"]},{"Name":"instance-state-name","Values":["running"]}]' --query 'Reservations[].Instances[].PrivateIpAddress' --output text`,
  ],
  [
    "provider=gce project_name=p tag_value=consul zone_pattern=us-.*",
    `gcloud compute instances list --project p --filter 'status=RUNNING AND tags.items="consul" AND zone~"us-.*"' --format 'value(networkInterfaces[0].networkIP)'`,
  ],
  [
    "provider=azure tag_name=role tag_value=consul subscription_id=s secret_access_key=canary",
    'az network nic list --subscription s --query \'[?tags."role"==`"consul"`].ipConfigurations[].privateIPAddress\' --output tsv',
  ],
  [
    "provider=azure resource_group=g vm_scale_set=v",
    "az vmss nic list --vmss-name v --resource-group g --query '[].ipConfigurations[].privateIPAddress' --output tsv",
  ],
  [
    'provider=k8s namespace=n label_selector="app=consul,component=server"',
    "kubectl get pods --namespace n --selector app=consul,component=server --field-selector status.phase=Running --output 'jsonpath={.items[*].status.podIP}'",
  ],
])("%s has an equivalent command", (entry, command) => {
  expect(commandFor(entry)).toBe(command);
  expect(cloudJoinError(entry)).not.toContain("canary");
});

test("a value is one word for the shell, whatever it contains", () => {
  const command = commandFor(String.raw`provider=k8s label_selector="it's \"$HOME\"; a\\b"`);
  expect(command).toContain(String.raw` --selector 'it'\''s "$HOME"; a\b' --field-selector `);
});

test("another provider gets the general form, without its credentials", () => {
  const message = cloudJoinError("provider=digitalocean api_token=canary");
  expect([message.includes("exec=COMMAND"), message.includes("canary")]).toEqual([true, false]);
});
