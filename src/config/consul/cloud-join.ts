import { shellWord } from "../../base/index.ts";

/** The arguments of a `provider=` entry, by name. */
type Arguments = Readonly<Record<string, string | undefined>>;

/** A word, or an option that is left out if it has no value. */
type Part = string | readonly [option: string, value: string | undefined];

const COMMANDS: ReadonlyMap<string, (given: Arguments) => readonly Part[] | undefined> = new Map([
  ["aws", aws],
  ["gce", gce],
  ["azure", azure],
  ["k8s", kubernetes],
]);

/** Why Consul's cloud auto-join is rejected, with the equivalent `exec=` entry. It repeats no credentials. */
export function cloudJoinError(entry: string): string {
  const given = argumentsOf(entry);
  const provider = given["provider"] ?? "";
  const problem = `uses cloud auto-join (provider=${provider}), which Konsul does not support`;
  const parts = COMMANDS.get(provider)?.(given);
  if (parts === undefined) return `${problem}: use "exec=COMMAND", with a command that prints the servers' addresses`;
  const words = parts.flatMap((part) =>
    typeof part === "string" ? part : part[1] === undefined ? [] : [part[0], part[1]],
  );
  const replacement = JSON.stringify(`exec=${words.map(shellWord).join(" ")}`);
  return `${problem}: install ${words[0]}, give it credentials for the agent's user, and replace the entry with ${replacement}`;
}

/** `name=value`, or `name="value"` with backslash escapes. */
function argumentsOf(entry: string): Arguments {
  const pairs = entry.matchAll(/([\w-]+)=(?:"((?:[^"\\]|\\.)*)"|(\S*))/g);
  return Object.fromEntries(
    Array.from(pairs, ([, name = "", quoted, bare]) => [name, quoted?.replaceAll(/\\(.)/g, "$1") ?? bare]),
  );
}

const AWS_FIELDS: Arguments = {
  public_v4: "PublicIpAddress",
  public_v6: "NetworkInterfaces[].Ipv6Addresses[].Ipv6Address",
};

function aws({ service = "ec2", region, tag_key, tag_value, addr_type = "" }: Arguments): readonly Part[] | undefined {
  if (service !== "ec2" || tag_key === undefined) return undefined;
  // As JSON, since the short form would split a value at its commas.
  const filters = [
    { Name: `tag:${tag_key}`, Values: [tag_value ?? "*"] },
    { Name: "instance-state-name", Values: ["running"] },
  ];
  return [
    ..."aws ec2 describe-instances".split(" "),
    ["--region", region],
    ["--filters", JSON.stringify(filters)],
    ["--query", `Reservations[].Instances[].${AWS_FIELDS[addr_type] ?? "PrivateIpAddress"}`],
    ["--output", "text"],
  ];
}

function gce({
  project_name,
  zone_pattern,
  tag_value,
  label_key,
  label_value,
}: Arguments): readonly Part[] | undefined {
  if (tag_value === undefined && label_key === undefined) return undefined;
  const terms = [
    "status=RUNNING",
    ...term("tags.items=", tag_value),
    ...(label_key === undefined ? [] : term(`labels.${label_key}=`, label_value ?? "")),
    ...term("zone~", zone_pattern),
  ];
  return [
    ..."gcloud compute instances list".split(" "),
    ["--project", project_name],
    ["--filter", terms.join(" AND ")],
    ["--format", "value(networkInterfaces[0].networkIP)"],
  ];
}

function term(start: string, value: string | undefined): readonly string[] {
  return value === undefined ? [] : [start + JSON.stringify(value)];
}

function azure(given: Arguments): readonly Part[] | undefined {
  const { subscription_id, resource_group, vm_scale_set, tag_name, tag_value = "" } = given;
  const rest = (filter: string): readonly Part[] => [
    ["--subscription", subscription_id],
    ["--resource-group", resource_group],
    ["--query", `[${filter}].ipConfigurations[].privateIPAddress`],
    ["--output", "tsv"],
  ];
  if (vm_scale_set !== undefined) return [..."az vmss nic list".split(" "), ["--vmss-name", vm_scale_set], ...rest("")];
  if (tag_name === undefined) return undefined;
  const literal = JSON.stringify(tag_value).replaceAll("`", "\\`");
  return [..."az network nic list".split(" "), ...rest(`?tags.${JSON.stringify(tag_name)}==\`${literal}\``)];
}

function kubernetes(given: Arguments): readonly Part[] {
  const { kubeconfig, namespace = "default", label_selector, field_selector, host_network } = given;
  return [
    ..."kubectl get pods".split(" "),
    ["--kubeconfig", kubeconfig],
    ["--namespace", namespace],
    ["--selector", label_selector],
    ["--field-selector", `status.phase=Running${field_selector === undefined ? "" : `,${field_selector}`}`],
    ["--output", `jsonpath={.items[*].status.${host_network === "true" ? "hostIP" : "podIP"}}`],
  ];
}
