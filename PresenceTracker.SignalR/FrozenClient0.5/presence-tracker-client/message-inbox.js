const HELD_MAX = 2000;
// More than can be held, so that the ID of every held duplicate is still known when it is released.
const RECENT_IDS_MAX = 2 * HELD_MAX;
/**
 * Merges the messages of consecutive connections, so that each is delivered once and in its sender's order. While two connections
 * overlap, the new one's messages are held until the previous one has delivered all that came before them.
 */
export class MessageInbox {
    #observer;
    #recentIds = new Set();
    #olderIds = new Set();
    #overlap;
    constructor(observer) {
        this.#observer = observer;
    }
    beginOverlap() {
        this.#overlap = { held: [], gaps: new Set() };
    }
    receive(topic, message) {
        if (!this.#overlap) {
            this.#deliverOnce(topic, message);
        }
        else if (message.id === undefined) {
            // The previous connection may or may not deliver it too.
            this.#overlap.gaps.add(topic);
        }
        else if (this.#overlap.held.push([topic, message]) === HELD_MAX) {
            this.endOverlap({ isFlushed: false });
        }
    }
    receiveFromPrevious(topic, message) {
        if (this.#overlap) {
            this.#deliverOnce(topic, message);
        }
    }
    previousHasGap(topic) {
        this.#overlap?.gaps.add(topic);
    }
    /** @param isFlushed Whether the previous connection has delivered everything that was sent before the new one listened. */
    endOverlap({ isFlushed }) {
        if (this.#overlap) {
            const { held, gaps } = this.#overlap;
            this.#overlap = undefined;
            held.forEach(([topic, message]) => this.#deliverOnce(topic, message));
            (isFlushed ? [...gaps] : [undefined]).forEach(topic => this.#observer.missed(topic));
        }
    }
    /** A duplicate is also possible after an ordinary reconnect, if the message reaches the new node late. */
    #deliverOnce(topic, message) {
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
