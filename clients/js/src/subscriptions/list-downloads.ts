import { RefusedError } from "../common/refused-error.js";
import { probe, type Session } from "../connections/session.js";
import { ListTooLargeError } from "./list-too-large-error.js";

const OVERDUE_AFTER_MS = 3000;
const PROBED_MS_MAX = 120_000;
const LOSSES_BEFORE_PAUSE = 3;
const FIRST_PAUSE_MS = 30_000;
const PAUSE_MS_MAX = 600_000;

// The timer of a retry can fire slightly early.
const TIMER_MARGIN_MS = 100;

// A stuck list ends the connection within SignalR's server timeout of 30 s. A call that has no reply for longer hangs on the server.
const UNANSWERED_MS_MAX = 33_000;

interface Download {
  readonly startedAt: number;

  /** When the call, or the next probe after a reply, has waited too long. */
  overdueAt: number;
  isAccepted: boolean;
  probeTimer?: ReturnType<typeof setTimeout>;
}

/**
 * Detects a list that is too large for the link. It is one SignalR message, so a timeout closes the connection, and the next connection
 * would start the same download again. The .NET client has the same rules.
 */
export class ListDownloads {
  // By topic, in the order of the calls.
  readonly #pending = new Map<string, Download>();
  readonly #losses = new Map<string, { count: number; retryAt: number }>();

  get isAnyPending(): boolean {
    return this.#pending.size > 0;
  }

  /** Makes a call after which the server sends the topic's list, unless that list is paused after lost connections. */
  async request<T>(topic: string, session: Session, call: () => Promise<T>): Promise<T> {
    const { count = 0, retryAt = 0 } = this.#losses.get(topic) ?? {};
    const pause = retryAt - performance.now();
    if (pause > TIMER_MARGIN_MS) {
      throw new ListTooLargeError(topic, count, pause);
    }

    // A list that risks a pause gets a head start, so that it cannot fail because another list overtakes it.
    if ([...this.#pending.keys()].some(other => this.#lossesOf(other) >= LOSSES_BEFORE_PAUSE - 1)) {
      await new Promise(resolve => setTimeout(resolve, OVERDUE_AFTER_MS));
    }

    if (session.ended.aborted) {
      return call(); // Rejects, as any call of an ended session does.
    }

    const startedAt = performance.now();
    const download: Download = { startedAt, overdueAt: startedAt + OVERDUE_AFTER_MS, isAccepted: false };
    const isPending = () => this.#pending.get(topic) === download;
    this.#stopWaiting(topic);
    this.#pending.set(topic, download);
    this.#probeLater(topic, download, session);
    try {
      const result = await call();
      download.isAccepted = true;
      return result;
    } catch (error) {
      if (isPending() && error instanceof RefusedError) {
        this.#stopWaiting(topic);
      }

      throw error;
    }
  }

  /** The list has arrived, or is no longer needed. */
  forget(topic: string): void {
    this.#stopWaiting(topic);
    this.#losses.delete(topic);
  }

  sessionEnded(): void {
    const now = performance.now();
    const overdue = [...this.#pending].filter(
      ([, { startedAt, overdueAt, isAccepted }]) => now >= overdueAt && (isAccepted || now - startedAt < UNANSWERED_MS_MAX),
    );

    // Only one list is at fault. The others, and their replies, were waiting behind it.
    const [suspect] = overdue.find(([, download]) => download.isAccepted) ?? overdue[0] ?? [];
    if (suspect !== undefined) {
      const count = this.#lossesOf(suspect) + 1;
      const pause = count < LOSSES_BEFORE_PAUSE ? 0 : Math.min(FIRST_PAUSE_MS * 2 ** (count - LOSSES_BEFORE_PAUSE), PAUSE_MS_MAX);
      this.#losses.set(suspect, { count, retryAt: now + pause });
    }

    this.#pending.forEach((_, topic) => this.#stopWaiting(topic));
  }

  #lossesOf(topic: string): number {
    return this.#losses.get(topic)?.count ?? 0;
  }

  /** A slow authorizer or a busy node holds the list back, and a derived hub may send none. A reply shows that no list is blocking yet. */
  #probeLater(topic: string, download: Download, session: Session): void {
    const onReply = (hasResponded: boolean) => {
      if (this.#pending.get(topic) !== download || !hasResponded) {
        return;
      }

      download.overdueAt = performance.now() + 2 * OVERDUE_AFTER_MS;
      if (performance.now() - download.startedAt < PROBED_MS_MAX) {
        this.#probeLater(topic, download, session);
      } else {
        this.forget(topic);
      }
    };
    download.probeTimer = setTimeout(() => void probe(session.hub).then(onReply), OVERDUE_AFTER_MS);
  }

  #stopWaiting(topic: string): void {
    clearTimeout(this.#pending.get(topic)?.probeTimer);
    this.#pending.delete(topic);
  }
}
