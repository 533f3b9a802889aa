// SignalR reports a failed call as "An unexpected error occurred invoking 'Join' on the server. <type name>: <message>".
// The server puts the code in the type name, for example BannedHubException.
const HUB_EXCEPTION = /(\w*)HubException: (.*)$/s;
// Servers before 0.3, and an application's own HubException, send no code.
const CODES_BY_TEXT = [
    [/^banned /, "Banned"],
    [/'key' is null: give one, or sign in/, "Unauthenticated"],
    [/has not joined/, "NotJoined"],
    [/ of this node stays down/, "Unavailable"],
    [/\(option: /, "LimitExceeded"],
];
/** The server rejected a call, or ended a subscription or the connection. `message` is for people; use `code` in your program. */
export class RefusedError extends Error {
    name = "RefusedError";
    /** The stable error code. It can be undefined if the server is older than 0.3, or your own hub method threw the error. */
    code;
    constructor(message, options) {
        super(message, options);
        this.code = options?.code;
    }
    /** Whether the error came from the server, which always names the method in quotes. @internal */
    static isAnswer(error, method) {
        return error instanceof Error && error.message.includes(`'${method}'`);
    }
    /** Whether a server of 0.1 reports that it is stopping or has lost a shard. Later servers close the connection instead. @internal */
    static isOfNode(error) {
        return (error instanceof Error &&
            !HUB_EXCEPTION.exec(error.message)?.[1] &&
            /the presence tracker has stopped|it is down after repeated crashes/.test(error.message));
    }
    /** Whether the hub lacks the method that was called. SignalR sends no code for that. @internal */
    static isMissingMethod(error) {
        return error instanceof RefusedError && error.code === "InvalidRequest" && error.message.includes("Method does not exist");
    }
    /** The key that the message names. Takes the longest, because an ordinary word in the message can be a key too. @internal */
    namedOf(keys) {
        const named = [...keys].filter(key => this.message.includes(key) && asWord(key).test(this.message));
        return named.sort((one, other) => other.length - one.length)[0];
    }
    /** @internal */
    static fromNotice({ code, reason }) {
        return new RefusedError(reason, { code });
    }
    /** @internal */
    static from(error) {
        const text = error instanceof Error ? error.message : String(error);
        const [, sent, message = text] = HUB_EXCEPTION.exec(text) ?? [];
        const code = sent ||
            (text.startsWith("Failed to invoke") ? "InvalidRequest"
                : sent === undefined ? "InternalError"
                    : CODES_BY_TEXT.find(([pattern]) => pattern.test(message))?.[1]);
        return new RefusedError(message, { cause: error, code });
    }
}
// Avoids a lookbehind, which Safari before 16.4 does not support.
const asWord = (text) => new RegExp(`(^|[^\\p{L}\\p{M}\\p{N}_])${text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")}(?![\\p{L}\\p{M}\\p{N}_])`, "u");
