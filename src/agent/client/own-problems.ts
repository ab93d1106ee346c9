import { CERTIFICATE_ENDS, dueCertificates, FAILING_AUDIT, REJECTED_RELOAD } from "../../app/index.ts";
import { CLOCK_SKEW, type ServiceProblem } from "../../replica/index.ts";
import { certificateEnds, type CertificateFiles } from "../certificates.ts";
import type { StreamMessage } from "../protocol/messages.ts";
import type { StartOptions } from "../start-options.ts";

/** A problem may name every service, and its server repeats it to the leader every second. */
const TEXT_LENGTH_MAX = 1_000;
/** The kinds of problems that a client agent reports, the gravest first. */
export const MACHINE_PROBLEMS = [
  "machine_not_synced",
  "machine_disk",
  "machine_too_old",
  REJECTED_RELOAD.kind,
  FAILING_AUDIT.kind,
  CERTIFICATE_ENDS,
] as const;
type Kind = (typeof MACHINE_PROBLEMS)[number];

/** What operators should know about this client agent, for the cluster's status and the agent's metrics. */
export class OwnProblems {
  readonly #texts = new Map<Kind, string>();
  /** Only for the status: `konsul_problems` does not count them. */
  #services: readonly ServiceProblem[] = [];
  #isSkewed = false;
  readonly #options: StartOptions;
  readonly #files: CertificateFiles;
  readonly #send: (message: StreamMessage) => void;

  constructor(options: StartOptions, files: CertificateFiles, send: (message: StreamMessage) => void) {
    this.#options = options;
    this.#files = files;
    this.#send = send;
    const { metrics } = files;
    metrics.onScrape(() => {
      this.poll();
      metrics.reset("konsul_problems");
      for (const { kind } of this.#current()) metrics.set("konsul_problems", 1, { kind, level: "warning", server: "" });
    });
  }

  /** An empty text ends the problem. */
  set(kind: Kind, text: string): void {
    if (text === (this.#texts.get(kind) ?? "")) return;
    this.#texts.set(kind, text);
    this.send();
  }

  setServices(problems: readonly ServiceProblem[]): void {
    if (Bun.deepEquals(problems, this.#services)) return;
    this.#services = problems;
    this.send();
  }

  setSkewed(isSkewed: boolean): void {
    if (isSkewed === this.#isSkewed) return;
    this.#isSkewed = isSkewed;
    this.send();
  }

  setAudit(reason: string | undefined): void {
    this.set(FAILING_AUDIT.kind, reason === undefined ? "" : FAILING_AUDIT.textOf(reason));
  }

  poll(): void {
    this.set(REJECTED_RELOAD.kind, this.#options.isReloadRejected() ? REJECTED_RELOAD.text : "");
    this.#pollCertificates();
  }

  send(): void {
    const [first, ...others] = this.#current();
    this.#send({
      kind: "trouble",
      problem: first?.kind ?? "",
      text: first?.text ?? "",
      others,
      services: this.#isSkewed ? [...this.#services, CLOCK_SKEW] : this.#services,
    });
  }

  #pollCertificates(): void {
    const { clock, logger } = this.#options;
    const due = [...dueCertificates(certificateEnds(this.#files), clock.wall())];
    const text = due.map(({ statement, advice }) => `The certificate ${statement}. ${advice}`).join(" ");
    if (text === (this.#texts.get(CERTIFICATE_ENDS) ?? "")) return;
    const problem = CERTIFICATE_ENDS;
    for (const { statement, advice } of due) logger.warn(`The certificate ${statement}`, { problem, advice });
    if (text === "") logger.info("Cleared: a certificate expires", { problem });
    this.set(CERTIFICATE_ENDS, text);
  }

  #current(): readonly { readonly kind: Kind; readonly text: string }[] {
    const all = MACHINE_PROBLEMS.map((kind) => ({
      kind,
      text: (this.#texts.get(kind) ?? "").slice(0, TEXT_LENGTH_MAX),
    }));
    return all.filter(({ text }) => text !== "");
  }
}
