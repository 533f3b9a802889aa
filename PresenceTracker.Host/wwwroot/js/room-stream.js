// The event stream of one room. It reconnects until it is closed.

import { ApiError, getCount, readEvents } from './api.js';

const RETRY_DELAY_MS = 1000;

/**
 * Calls these handlers: state(state) after each connect, diff(diff) for each change, lost() when the stream fails, returning(), which is
 * awaited before a reconnect, and refused(error) when the node rejects the room, which closes the stream.
 */
export class RoomStream {
    #topic;
    #handlers;
    #request = null;
    #timer = 0;
    #isClosed = false;

    constructor(topic, handlers) {
        this.#topic = topic;
        this.#handlers = handlers;
        this.#open();
    }

    close() {
        this.#isClosed = true;
        clearTimeout(this.#timer);
        this.#request.abort();
    }

    async #open() {
        const request = this.#request = new AbortController();
        const handlers = { presence_state: this.#handlers.state, presence_diff: this.#handlers.diff };
        try {
            for await (const { name, data } of readEvents(this.#topic, request.signal)) {
                request.signal.throwIfAborted();
                handlers[name]?.(data);
            }
        } catch (error) {
            if (!this.#isClosed) {
                console.debug('The event stream has failed.', error);
            }
        }

        request.abort();
        await this.#lost();
    }

    async #lost() {
        if (this.#isClosed) {
            return;
        }

        this.#handlers.lost();
        // A stream that ends gives no reason. An ordinary request reports one, and fails until the node is ready.
        const answer = await this.#probe();
        if (this.#isClosed) {
            return;
        }

        if (answer.refusal) {
            this.close();
            this.#handlers.refused(answer.refusal);
        } else if (answer.isReady) {
            await this.#handlers.returning();
            this.#retry(() => this.#open());
        } else {
            this.#retry(() => this.#lost());
        }
    }

    async #probe() {
        try {
            await getCount(this.#topic);
            return { isReady: true };
        } catch (error) {
            return { isReady: false, refusal: error instanceof ApiError && error.status < 500 ? error : null };
        }
    }

    #retry(action) {
        if (!this.#isClosed) {
            this.#timer = setTimeout(action, RETRY_DELAY_MS);
        }
    }
}
