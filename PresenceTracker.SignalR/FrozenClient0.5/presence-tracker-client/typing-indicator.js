import { ConnectionLostError } from "./connection-lost-error.js";
const REPEAT_AFTER_MS = 2000;
// A user who disconnects sends no "stopped" message. This time allows for one lost repetition.
const EXPIRE_AFTER_MS = 5000;
/** Throttles this user's `typing` messages for one topic, and tracks who is typing. Creating it has no side effects. */
export class TypingIndicator {
    #logError;
    #sendMessage;
    #expiryTimers = new Map();
    #keys = [];
    #listener;
    #sentAt = -Infinity;
    constructor(sendMessage, logError) {
        this.#logError = logError;
        this.#sendMessage = sendMessage;
    }
    getKeys = () => this.#keys;
    /** Sets the only listener. The returned function removes it, and cancels the timers. */
    subscribe = (listener) => {
        this.#listener = listener;
        return () => {
            this.#listener = undefined;
            this.#keys.forEach(key => this.#setTyping(key, false));
        };
    };
    receive = (payload, sender) => {
        if (sender !== null) {
            this.#setTyping(sender, payload?.isTyping !== false);
        }
    };
    notifyTyping = () => {
        if (performance.now() - this.#sentAt >= REPEAT_AFTER_MS) {
            this.#sentAt = performance.now();
            this.#send({ isTyping: true });
        }
    };
    stopTyping = () => {
        if (performance.now() - this.#sentAt < EXPIRE_AFTER_MS) {
            this.#sentAt = -Infinity;
            this.#send({ isTyping: false });
        }
    };
    /** The connection's status already reports a lost connection. */
    #send(payload) {
        this.#sendMessage(payload).catch((error) => error instanceof ConnectionLostError || this.#logError(error));
    }
    #setTyping(key, isTyping) {
        clearTimeout(this.#expiryTimers.get(key));
        const wasTyping = this.#expiryTimers.delete(key);
        if (isTyping) {
            this.#expiryTimers.set(key, setTimeout(() => this.#setTyping(key, false), EXPIRE_AFTER_MS));
        }
        if (isTyping !== wasTyping) {
            this.#keys = [...this.#expiryTimers.keys()].sort();
            this.#listener?.();
        }
    }
}
