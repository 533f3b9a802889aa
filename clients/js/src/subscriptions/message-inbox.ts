import type { TopicMessage } from "../common/types.js";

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
  #recentIds = new Set<string>();
  #olderIds = new Set<string>();
  #overlap: { held: [string, TopicMessage][]; gaps: Set<string> } | undefined;

  constructor(observer: InboxObserver) {
    this.#observer = observer;
  }

  beginOverlap(): void {
    this.#overlap = { held: [], gaps: new Set() };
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
      this.#deliverOnce(topic, message);
    }
  }

  previousHasGap(topic: string): void {
    this.#overlap?.gaps.add(topic);
  }

  /** @param isFlushed Whether the previous connection has delivered everything that was sent before the new one listened. */
  endOverlap({ isFlushed }: { isFlushed: boolean }): void {
    if (this.#overlap) {
      const { held, gaps } = this.#overlap;
      this.#overlap = undefined;
      held.forEach(([topic, message]) => this.#deliverOnce(topic, message));
      (isFlushed ? [...gaps] : [undefined]).forEach(topic => this.#observer.missed(topic));
    }
  }

  /** Drops duplicates, which also occur after an ordinary reconnect. */
  #deliverOnce(topic: string, message: TopicMessage): void {
    const { id } = message;
    if (id !== undefined) {
      if (this.#recentIds.has(id) || this.#olderIds.has(id)) {
        return;
      }

      if (this.#recentIds.add(id).size === RECENT_IDS_MAX) {
        [this.#olderIds, this.#recentIds] = [this.#recentIds, new Set()];
      }
    }

    this.#observer.deliver(topic, message);
  }
}
