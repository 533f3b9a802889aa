/** The server has refused a call. The message is its reason. */
export class RefusedError extends Error {
    name = "RefusedError";
    /** Whether the server has answered a call so: each error that it answers names the method in quotes. @internal */
    static isAnswer(error, method) {
        return error instanceof Error && error.message.includes(`'${method}'`);
    }
    /**
     * Whether the node that answers cannot do it, whoever asks, because it stops or has lost a part of itself: another one can. Nodes of the former
     * release answer so; later ones end the connection. @internal
     */
    static isOfNode(error) {
        return error instanceof Error && /the presence tracker has stopped|it is down after repeated crashes/.test(error.message);
    }
    /** Whether the server says in its own words that it does not know who this is; an authorizer says it in any. @internal */
    get isOfStranger() {
        return this.message.includes("'key' is null: give one, or sign in");
    }
    /** Which of the keys the reason names. The longest one alone, for a word of the reason may be a key too. @internal */
    namedOf(keys) {
        const named = this.isForEverybody ? [] : [...keys].filter(key => this.message.includes(key) && asWord(key).test(this.message));
        return named.sort((one, other) => other.length - one.length)[0];
    }
    /** Whether it is beyond a limit, or has failed on the server. @internal */
    get isForEverybody() {
        return /\(option: |^what is sent has | of this node stays down|^An unexpected error occurred/.test(this.message);
    }
    /** @internal */
    static from(error) {
        // SignalR puts a sentence of its own and the name of the exception before what the server says.
        const message = error instanceof Error ? error.message : String(error);
        return new RefusedError(/HubException: (.*)$/s.exec(message)?.[1] ?? message, { cause: error });
    }
}
// Without a lookbehind, which Safari before 16.4 does not know.
const asWord = (text) => new RegExp(`(^|[^\\p{L}\\p{M}\\p{N}_])${text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")}(?![\\p{L}\\p{M}\\p{N}_])`, "u");
