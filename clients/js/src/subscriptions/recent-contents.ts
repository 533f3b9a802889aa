import type { TopicMessage } from "../common/types.js";

// Twice the time for which a node keeps messages for a silent peer.
const REPEAT_WINDOW_MS = 10_000;
const DELIVERED_MAX = 4000;

/**
 * Detects duplicate messages by their content, because nodes before 0.5 send no message ID. Only a new connection can repeat a message, so
 * `expectRepeats` then counts the recent deliveries by hash in `#copies`. For a short time, each copy cancels one equal message.
 */
export class RecentContents {
  readonly #delivered: { key: number; at: number }[] = [];
  #copies = new Map<number, number>();
  #expectedUntil = 0;

  /** @param since The value of `performance.now()` when the new connection opened. */
  expectRepeats(since: number): void {
    this.#copies = new Map();
    this.#expectedUntil = performance.now() + REPEAT_WINDOW_MS;
    for (const { key } of this.#delivered.filter(({ at }) => at >= since - REPEAT_WINDOW_MS)) {
      this.#copies.set(key, (this.#copies.get(key) ?? 0) + 1);
    }
  }

  /** Records a message to deliver. Returns false instead if an earlier connection may have delivered it. */
  tryAdd(topic: string, { id, name, sender, payload }: TopicMessage): boolean {
    // The lowest bit of a key records whether the message had an ID. Two messages that both have one are never matched by content.
    const withoutId = 2 * hashOf(JSON.stringify([topic, name, sender, payload]));
    const [withId, at] = [withoutId + 1, performance.now()];
    if (at < this.#expectedUntil && (this.#takeCopy(withoutId) || (id === undefined && this.#takeCopy(withId)))) {
      return false;
    }

    if (this.#delivered.push({ key: id === undefined ? withoutId : withId, at }) > DELIVERED_MAX) {
      this.#delivered.shift();
    }

    return true;
  }

  #takeCopy(key: number): boolean {
    const copies = this.#copies.get(key);
    if (copies) {
      this.#copies.set(key, copies - 1);
    }

    return Boolean(copies);
  }
}

// FNV-1a.
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let index = 0; index < text.length; index++) {
    hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
  }

  return hash;
}
