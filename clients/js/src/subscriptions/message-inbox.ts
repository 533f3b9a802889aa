import type { TopicMessage } from "../common/types.js";
import { RecentContents } from "./recent-contents.js";

const HELD_MAX = 2000;

// More than can be held, so that the ID of every held duplicate is still known when it is released.
const RECENT_IDS_MAX = 2 * HELD_MAX;

export interface InboxObserver {
  deliver(topic: string, message: TopicMessage): void;

  /** Messages of the topic may have been lost (a gap). Undefined stands for all topics. */
  missed(topic?: string): void;
}

/**
 * Merges the messages of consecutive connections, so that each is delivered once and in its sender's order. While the client moves to
 * another node, two connections overlap, and the new one's messages are held until the previous one has delivered all before them.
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
   * Drops duplicates, which also occur after an ordinary reconnect: by ID, or by content because nodes before 0.5 send no IDs.
   * @param gaps Collects the topics that may have lost a message, to report them when the overlap ends.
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

    // A message with the same content as an earlier one may still be a new one, so skipping it counts as a gap.
    if (this.#contents.tryAdd(topic, message)) {
      this.#observer.deliver(topic, message);
    } else if (gaps) {
      gaps.add(topic);
    } else {
      this.#observer.missed(topic);
    }
  }
}
