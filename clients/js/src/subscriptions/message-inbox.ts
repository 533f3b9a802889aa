import type { TopicMessage } from "../common/types.js";
import { RecentContents } from "./recent-contents.js";

const HELD_MAX = 2000;

// More than can be held, so that the ID of every held duplicate is still known when it is released.
const RECENT_IDS_MAX = 2 * HELD_MAX;

export interface InboxObserver {
  deliver(topic: string, message: TopicMessage): void;

  /** @param topic Undefined for all topics. */
  missed(topic?: string): void;
}

/**
 * Merges the messages of consecutive connections, so that each is delivered once and in its sender's order. While two connections
 * overlap, the new one's messages are held until the previous one has delivered all that came before them.
 */
export class MessageInbox {
  readonly #observer: InboxObserver;
  readonly #contents = new RecentContents();
  #recentIds = new Set<string>();
  #olderIds = new Set<string>();
  #overlap: { held: [string, TopicMessage][]; gaps: Set<string>; since: number } | undefined;

  constructor(observer: InboxObserver) {
    this.#observer = observer;
  }

  beginConnection(): void {
    if (!this.#overlap) {
      this.#contents.expectRepeats(performance.now());
    }
  }

  beginOverlap(): void {
    this.#overlap = { held: [], gaps: new Set(), since: performance.now() };
  }

  receive(topic: string, message: TopicMessage): void {
    if (!this.#overlap) {
      this.#deliverOnce(topic, message);
    } else if (this.#overlap.held.push([topic, message]) === HELD_MAX) {
      this.endOverlap({ isFlushed: false });
    }
  }

  receiveFromPrevious(topic: string, message: TopicMessage): void {
    if (this.#overlap) {
      this.#deliverOnce(topic, message, this.#overlap.gaps);
    }
  }

  previousHasGap(topic: string): void {
    this.#overlap?.gaps.add(topic);
  }

  /** @param isFlushed Whether the previous connection has delivered everything that was sent before the new one listened. */
  endOverlap({ isFlushed }: { isFlushed: boolean }): void {
    if (this.#overlap) {
      const { held, gaps, since } = this.#overlap;
      this.#overlap = undefined;
      this.#contents.expectRepeats(since);
      held.forEach(([topic, message]) => this.#deliverOnce(topic, message, gaps));
      (isFlushed ? [...gaps] : [undefined]).forEach(topic => this.#observer.missed(topic));
    }
  }

  /**
   * A duplicate is also possible after an ordinary reconnect, if the message reaches the new node late.
   * @param gaps Collects the gaps that are reported later.
   */
  #deliverOnce(topic: string, message: TopicMessage, gaps?: Set<string>): void {
    const { id } = message;
    if (id !== undefined) {
      if (this.#recentIds.has(id) || this.#olderIds.has(id)) {
        return;
      }

      if (this.#recentIds.add(id).size === RECENT_IDS_MAX) {
        [this.#olderIds, this.#recentIds] = [this.#recentIds, new Set()];
      }
    }

    // A message that is skipped for its content may have been a new one.
    if (this.#contents.tryAdd(topic, message)) {
      this.#observer.deliver(topic, message);
    } else if (gaps) {
      gaps.add(topic);
    } else {
      this.#observer.missed(topic);
    }
  }
}
