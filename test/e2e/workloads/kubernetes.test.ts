// The Kubernetes recipes of docs/reference/login.md, against a real API server.
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { stopAgents } from "../../api/agent.ts";
import { startControlPlane } from "../../conformance/kubernetes/control-plane.ts";
import { authorityOf, startKonsul } from "../../conformance/kubernetes/stores.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp } from "../agent-process.ts";
import { block, checkKubernetes, startReader } from "./reader.ts";

afterAll(async () => {
  await stopAgents();
  await cleanUp();
});

test.if(requires("--long", "linux", "jq", "kubectl", "kube-apiserver", "kube-controller-manager"))(
  "both auth methods work, and only the token review refuses a deleted pod",
  async () => {
    const store = await startKonsul();
    await startControlPlane(store, "--authorization-mode=RBAC");
    const environment = { KUBECONFIG: join(store.folder, "kubeconfig") };
    const [byKeys, byReview] = [await startReader(), await startReader()];
    const kubectl = async (words: string) => byKeys.sh(`kubectl ${words}`, environment);
    const jwtOf = async (account: string, audience: string, more = "") =>
      kubectl(`create token --namespace ${account.replace("/", " ")} --audience ${audience} ${more}`);
    for (const name of ["shop", "other"]) await kubectl(`create namespace ${name}`);
    for (const account of ["shop web", "shop web-admin", "other web"])
      await kubectl(`create serviceaccount --namespace ${account}`);
    byKeys.write("pod.yaml", block("pod.yaml"));
    await kubectl("apply -f pod.yaml");
    const ofPod = await jwtOf("shop/web", "konsul", "--bound-object-kind Pod --bound-object-name web");

    for (const [reader, recipe] of [
      [byKeys, "kubernetes-jwt"],
      [byReview, "kubernetes-review"],
    ] as const) {
      reader.write("ca.crt", authorityOf(store));
      await reader.asAdmin(`${block(`${recipe}-cluster`)}\n${block(recipe)}`, environment);
      await checkKubernetes(reader, jwtOf);
      expect(await reader.writable("kubernetes", ofPod)).toEqual([]);
      expect(await reader.writable("kubernetes", await kubectl("create token --namespace shop web"))).toBe(
        "invalid-token",
      );
    }

    await kubectl("delete pod --namespace shop web");
    const review = async () => byReview.writable("kubernetes", ofPod);
    await until("the deleted pod is refused", review, { equals: "invalid-token", everyMs: 500 });
    expect(await byKeys.writable("kubernetes", ofPod)).toEqual([]);
  },
);
