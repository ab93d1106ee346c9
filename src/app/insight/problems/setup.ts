import type { MemberKey } from "../../../base/index.ts";
import type { ServerContext } from "../../context.ts";
import { configuredTokenHash } from "../../initial-token.ts";
import { DAY_MS } from "../last-day.ts";
import { CERTIFICATE_ENDS, dueCertificates } from "./certificates.ts";
import { FAILING_AUDIT } from "./failing-audit.ts";
import { memberNames, type ProblemEntry, type Status } from "./problem.ts";
import { REJECTED_RELOAD } from "./rejected-reload.ts";

/** A server that has just started lacks the other clocks, and may have an old membership. */
const START_MS = 5000;
const TOKENS_NAMED_MAX = 5;
const CLOCK = { level: "warning", command: "timedatectl", health: ["clocks", "warn"] } as const;
const CLOCK_ADVICE = "Synchronise the clocks of all servers with a time service such as chrony.";
const UNITS = [
  ["days", 86_400_000],
  ["hours", 3_600_000],
  ["minutes", 60_000],
] as const;

/** Problems of the hosts and of the configuration. */
export const SETUP_PROBLEMS: readonly ProblemEntry<ServerContext>[] = [
  {
    kind: "clock_wrong",
    concerns: "member",
    delayMs: START_MS,
    *find({ clocks }, status) {
      if (clocks.isDisputed) return;
      for (const one of clocks.deviations())
        yield {
          ...CLOCK,
          server: memberNames(status, one.key).server,
          title: `${deviationText(status, one)} the others`,
          text: `It uses the other servers' time while a majority agrees. ${CLOCK_ADVICE}`,
        };
    },
  },
  {
    kind: "clocks_disagree",
    concerns: "cluster",
    delayMs: START_MS,
    *find({ clocks }, status) {
      if (!clocks.isDisputed) return;
      const { label } = memberNames(status);
      const differences = clocks.deviations().map((one) => `${deviationText(status, one)} that of ${label}. `);
      const text = `${differences.join("")}A server may reject valid tokens as expired, or accept expired ones. ${CLOCK_ADVICE}`;
      yield { ...CLOCK, title: "The servers' clocks disagree", text };
    },
  },
  {
    kind: "address_lost",
    concerns: "member",
    hasOwnLog: true,
    *find({ links }, status) {
      for (const [key, { id, address }] of status.core.membership.members) {
        if (!links.hasLostAddress(key)) continue;
        yield {
          level: "warning",
          server: id,
          title: `Server ${memberNames(status, key).label} no longer has its address ${address}`,
          text: "Other servers and client agents cannot dial it. Restore the address, or restart it with its new one in raft.advertise_addr.",
          health: ["peers_reachable", "warn"],
        };
      }
    },
  },
  {
    kind: CERTIFICATE_ENDS,
    concerns: "self",
    *find({ certificateEnds, clock }, status) {
      for (const { use, at, stage, statement, advice } of dueCertificates(certificateEnds(), clock.wall())) {
        const { server, label } = memberNames(status);
        yield {
          level: at - clock.wall() < DAY_MS ? "critical" : "warning",
          server,
          instance: use,
          stage,
          since: stage === "expired" ? at : undefined,
          title: `On server ${label}, the certificate ${statement}`,
          text: advice,
        };
      }
    },
  },
  {
    kind: "token_expiring",
    concerns: "cluster",
    *find({ insight, access }) {
      const { soonest, count } = insight.expiringTokens.current();
      if (soonest.length === 0 || !access.isEnabled) return;
      const named = soonest.slice(0, TOKENS_NAMED_MAX).map(({ accessor, description, expiresAt }) => {
        const name = description === "" ? accessor : `${JSON.stringify(description.slice(0, 80))} (${accessor})`;
        return `${name} expires at ${new Date(expiresAt).toISOString()}.`;
      });
      yield {
        level: "warning",
        title: count === 1 ? "1 token expires soon" : `${count} tokens expire soon`,
        tokensText: named.join(" "),
        text: "Requests with an expired token are rejected. Give the application a new token, and delete the old one.",
        command: "konsul acl token list",
      };
    },
  },
  {
    kind: "token_expiring",
    concerns: "cluster",
    *find({ insight, access, clock }) {
      const due = access.isEnabled ? insight.expiringReviewers.current(clock.wall()) : [];
      const [first] = due;
      if (first === undefined) return;
      const stageAt = (at: number): string => (at <= clock.wall() ? "expired" : "expires");
      const named = due
        .slice(0, TOKENS_NAMED_MAX)
        .map(({ name, at }) => `That of ${name} ${stageAt(at)} at ${new Date(at).toISOString()}.`);
      const stage = stageAt(first.at);
      yield {
        level: "warning",
        instance: "auth-method",
        stage,
        title: `The Kubernetes token of an auth method ${stage === "expired" ? "has expired" : "expires soon"}`,
        tokensText: named.join(" "),
        text: "Nobody can log in with a method whose token has expired. Write the method again, with a new service_account_jwt.",
        command: "konsul acl auth-method list",
      };
    },
  },
  {
    kind: "checks_not_run",
    concerns: "self",
    hasOwnLog: true,
    *find({ unrunChecks }, status) {
      const { count, reason } = unrunChecks();
      if (count === 0) return;
      const { server, label } = memberNames(status);
      yield {
        level: "warning",
        server,
        title: `On server ${label}, ${count === 1 ? "1 check is" : `${count} checks are`} not being run`,
        text: reason,
        health: ["service_checks", "warn"],
      };
    },
  },
  {
    kind: REJECTED_RELOAD.kind,
    concerns: "self",
    hasOwnLog: true,
    *find({ isReloadRejected }, status) {
      if (!isReloadRejected()) return;
      const [{ server, label }, { level, text, check }] = [memberNames(status), REJECTED_RELOAD];
      yield { level, server, title: `Server ${label} has rejected a reload`, text, health: [check, "warn"] };
    },
  },
  {
    kind: "acl_unset",
    concerns: "self",
    *find({ refusesSecuredData, replica }, status) {
      if (!refusesSecuredData || replica.fsm.acl.bootstrapIndex === undefined) return;
      const { server, label } = memberNames(status);
      yield {
        level: "warning",
        server,
        title: `Server ${label} runs without ACLs in a secured cluster`,
        text: "It serves all data without a token, and will not start again without acl.enabled. Set that to true and restart the server, or to false and reload it to open the cluster.",
      };
    },
  },
  {
    kind: "initial_token_unused",
    concerns: "self",
    delayMs: START_MS,
    *find({ access, insight, replica }, status) {
      const secretHash = configuredTokenHash(access);
      if (secretHash === undefined) return;
      // Without a bootstrap token, the configured one may have been deleted on purpose.
      if (replica.fsm.acl.identify(secretHash) !== undefined || !insight.bootstrapToken.exists()) return;
      const { server, label } = memberNames(status);
      const setting = `acl.initial_management_token${access.initialManagementTokenHash === "" ? "" : "_hash"}`;
      yield {
        level: "warning",
        server,
        title: `The bootstrap token in the configuration of server ${label} does not exist`,
        text: `The cluster was bootstrapped with another token, which still has all permissions. To keep that token, correct ${setting} and restart the server. To revoke it, create another management token with it, and then delete it.`,
        command: "konsul acl token list",
      };
    },
  },
  {
    kind: FAILING_AUDIT.kind,
    concerns: "self",
    *find({ auditProblem }, status) {
      const reason = auditProblem();
      if (reason === undefined) return;
      const { server, label } = memberNames(status);
      const title = `Server ${label} cannot write its audit log`;
      yield { level: "warning", server, title, text: FAILING_AUDIT.textOf(reason) };
    },
  },
  {
    kind: "upgrade_open",
    concerns: "cluster",
    delayMs: START_MS,
    *find(_, { core }) {
      const { members, clusterVersion } = core.membership;
      if (members.size === 0 || [...members.values()].some((one) => one.commandVersion <= clusterVersion)) return;
      yield {
        level: "warning",
        title: "The upgrade is not finalized",
        text: "All servers run the new release. Finalize the upgrade to enable its features. You cannot downgrade after that.",
        command: "konsul cluster upgrade finalize",
      };
    },
  },
];

function deviationText(
  status: Status,
  { key, aheadMs }: { readonly key: MemberKey; readonly aheadMs: number },
): string {
  const ms = Math.abs(aheadMs);
  const [unit, size] = UNITS.find(([, one]) => ms >= 2 * one) ?? ["seconds", 1000];
  return `The clock of ${memberNames(status, key).label} is ${Math.round(ms / size)} ${unit} ${aheadMs > 0 ? "ahead of" : "behind"}`;
}
