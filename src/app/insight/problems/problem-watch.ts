import { format, parseMemberKey, repeat } from "../../../base/index.ts";
import { Announcements, tryDecode, type AnnouncementsOptions } from "../../../cluster/index.ts";
import type { Logger } from "../../../telemetry/index.ts";
import { textFor, type Problem } from "./problem.ts";

const POLL_MS = 500;
const TEXT_LENGTH_MAX = 2000;
const prose = format.text(3 * TEXT_LENGTH_MAX);
const announcedFormat = format.versioned(
  1,
  "a server's problems",
  format.list(format.record({ kind: prose, isCritical: format.flag, title: prose, text: prose, command: prose })),
);

export interface ProblemWatchOptions extends AnnouncementsOptions {
  readonly logger: Pick<Logger, "info" | "warn" | "error">;
  readonly find: () => readonly Problem[];
}

/** Follows the problems over time: logs the beginning and the end of each, and exchanges them with the other servers. */
export class ProblemWatch {
  readonly announcements: Announcements;
  readonly stop: () => void;
  readonly #options: ProblemWatchOptions;
  readonly #firstSeenAt = new Map<string, number>();
  readonly #lasting = new Map<string, Problem>();

  constructor(options: ProblemWatchOptions) {
    this.#options = options;
    const stopPolls = repeat(options.clock, POLL_MS, () => this.#poll());
    this.announcements = new Announcements(options, "problems", () => this.#announcement());
    this.stop = () => {
      stopPolls();
      this.announcements.stop();
    };
  }

  /** The problems that have outlasted their delay. */
  lasting(): readonly Problem[] {
    return [...this.#lasting.values()];
  }

  /** The problems that the other servers announce. A later release may announce kinds that the table lacks. */
  *announced(): Iterable<Problem> {
    for (const key of this.#options.status().core.membership.members.keys()) {
      const body = this.announcements.of(key);
      for (const { kind, isCritical, title, text, command } of (body && tryDecode(announcedFormat, body)) ?? []) {
        const type = { kind, concerns: "self" } as const;
        const server = parseMemberKey(key).id;
        yield { type, server, level: isCritical ? "critical" : "warning", title, text, command: command || undefined };
      }
    }
  }

  #poll(): void {
    const { clock, logger, find, status } = this.#options;
    const found = new Map(find().map((one) => [[one.type.kind, one.server, one.instance].join(), one]));
    for (const id of this.#firstSeenAt.keys()) if (!found.has(id)) this.#firstSeenAt.delete(id);
    for (const [id, { type, title }] of this.#lasting) {
      if (found.has(id)) continue;
      this.#lasting.delete(id);
      if (type.hasOwnLog !== true) logger.info(`Cleared: ${title}`, { problem: type.kind });
    }
    for (const [id, problem] of found) {
      const { type, level, stage, server, title } = problem;
      const firstSeenAt = this.#firstSeenAt.get(id) ?? clock.now();
      this.#firstSeenAt.set(id, firstSeenAt);
      if (clock.now() - firstSeenAt < (type.delayMs ?? 0)) continue;
      const before = this.#lasting.get(id);
      this.#lasting.set(id, problem);
      if (type.hasOwnLog === true || (before?.level === level && before.stage === stage)) continue;
      const isOfPeer = server !== undefined && server !== parseMemberKey(status().self).id;
      logger[level === "critical" && !isOfPeer ? "error" : "warn"](title, {
        problem: type.kind,
        advice: textFor(problem),
      });
    }
  }

  #announcement(): Uint8Array | undefined {
    const own = this.lasting()
      .filter(({ type }) => type.concerns === "self")
      .map((problem) => ({
        kind: problem.type.kind,
        isCritical: problem.level === "critical",
        title: problem.title,
        text: textFor(problem).slice(0, TEXT_LENGTH_MAX),
        command: problem.command ?? "",
      }));
    return own.length === 0 ? undefined : format.encode(announcedFormat, own);
  }
}
