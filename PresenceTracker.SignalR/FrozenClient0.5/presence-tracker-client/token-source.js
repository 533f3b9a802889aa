import { onDeadline } from "./deadline.js";
const TIMEOUT_MS = 15_000;
/** Calls the callback without an argument if there is no signal. */
export const callTokenCallback = async (callback, signal) => String((await (callback && Reflect.apply(callback, undefined, signal ? [signal] : []))) || "");
/**
 * Calls the application's token callback with a timeout. A token that arrives after its timeout serves the next request, because a browser
 * makes each request for a URL wait for the previous one, so that all of them can be late.
 */
export class TokenSource {
    #callback;
    #waiting = new Set();
    #late;
    // Incremented when the calls in progress become too old to serve other requests.
    #generation = 0;
    constructor(callback) {
        this.#callback = callback;
    }
    /** The user or their permissions may have changed. */
    discardLateTokens() {
        this.#generation++;
        this.#late = undefined;
    }
    /** @param ended Aborted when the token is no longer needed. */
    fetch(ended) {
        const late = this.#late;
        this.#late = undefined;
        if (late && Date.now() - late.arrivedAt < TIMEOUT_MS) {
            return Promise.resolve(late.token);
        }
        return new Promise((resolve, reject) => {
            const [call, generation] = [new AbortController(), this.#generation];
            const finish = (settle) => {
                cancel();
                this.#waiting.delete(acceptLate);
                settle();
            };
            const acceptLate = (token) => {
                finish(() => resolve(token));
                call.abort();
            };
            const cancel = onDeadline(TIMEOUT_MS, ended, () => {
                const limit = ended.aborted ? "before the connection was closed" : `within ${TIMEOUT_MS / 1000} seconds`;
                finish(() => reject(new Error(`The token callback did not return ${limit}.`)));
                call.abort();
            });
            const returned = (token) => {
                if (!call.signal.aborted) {
                    this.discardLateTokens();
                    finish(() => resolve(token));
                }
                else if (token && generation === this.#generation && !ended.aborted) {
                    this.#useLate(token);
                }
            };
            this.#waiting.add(acceptLate);
            callTokenCallback(this.#callback, call.signal).then(returned, error => finish(() => reject(error)));
        });
    }
    #useLate(token) {
        this.#generation++;
        this.#late = this.#waiting.size === 0 ? { token, arrivedAt: Date.now() } : undefined;
        this.#waiting.forEach(accept => accept(token));
    }
}
