/** Why the server rejected a call or ended a subscription. A newer server can send codes that are not listed here. */
export type PresenceErrorCode =
  | "InvalidRequest"
  | "InvalidMeta"
  | "InvalidPayload"
  | "LimitExceeded"
  | "TooLarge"
  | "Unauthenticated"
  | "TokenExpired"
  | "Forbidden"
  | "Banned"
  | "ReservedName"
  | "Disconnected"
  | "NotFound"
  | "NotJoined"
  | "AlreadyJoined"
  | "RateLimited"
  | "SlowConsumer"
  | "Overloaded"
  | "Unavailable"
  | "Timeout"
  | "InternalError"
  | "Replaced"
  | "Superseded"
  | (string & {});

/** Why the server ended a subscription, rejected a key, or is closing the connection. */
export interface Notice {
  code: string;
  reason: string;
  subscription?: "presence" | "messages" | "keys";
}

// SignalR reports a failed call as "An unexpected error occurred invoking 'Join' on the server. <type name>: <message>".
// The server puts the code in the type name, for example BannedHubException.
const HUB_EXCEPTION = /(\w*)HubException: (.*)$/s;

/** The server's text for a join that has neither a key nor a signed-in user. @internal */
export const MISSING_KEY = /'key' is null: give one, or sign in/;

// Servers before 0.3, and an application's own HubException, send no code.
const CODES_BY_TEXT: [RegExp, PresenceErrorCode][] = [
  [/^banned /, "Banned"],
  [MISSING_KEY, "Unauthenticated"],
  [/has not joined/, "NotJoined"],
  [/ of this node stays down/, "Unavailable"],
  [/\(option: /, "LimitExceeded"],
];

/** The server rejected a call, or ended a subscription or the connection. `message` is for people; use `code` in your program. */
export class RefusedError extends Error {
  override readonly name = "RefusedError";

  /** The stable error code. It can be undefined if the server is older than 0.3, or your own hub method threw the error. */
  readonly code: PresenceErrorCode | undefined;

  constructor(message?: string, options?: ErrorOptions & { code?: PresenceErrorCode | undefined }) {
    super(message, options);
    this.code = options?.code;
  }

  /** Whether the error came from the server, which always names the method in quotes. @internal */
  static isAnswer(error: unknown, method: string): boolean {
    return error instanceof Error && error.message.includes(`'${method}'`);
  }

  /** Whether a server of 0.1 reports that it is stopping or has lost a shard. Later servers close the connection instead. @internal */
  static isOfNode(error: unknown): boolean {
    return (
      error instanceof Error &&
      !HUB_EXCEPTION.exec(error.message)?.[1] &&
      /the presence tracker has stopped|it is down after repeated crashes/.test(error.message)
    );
  }

  /** Whether the hub lacks the method that was called. SignalR sends no code for that. @internal */
  static isMissingMethod(error: unknown): boolean {
    return error instanceof RefusedError && error.code === "InvalidRequest" && error.message.includes("Method does not exist");
  }

  /** For a `catch` block that handles only some of the server's rejections. @internal */
  static rethrowUnless(error: unknown, isExpected: (error: RefusedError) => boolean): void {
    if (!(error instanceof RefusedError && isExpected(error))) {
      throw error;
    }
  }

  /** Finds which of the requested keys was rejected: the longest one in the message, as an ordinary word can be a key too. @internal */
  namedOf(keys: Iterable<string>): string | undefined {
    const named = [...keys].filter(key => this.message.includes(key) && asWord(key).test(this.message));
    return named.sort((one, other) => other.length - one.length)[0];
  }

  /** @internal */
  static fromNotice({ code, reason }: Notice): RefusedError {
    return new RefusedError(reason, { code });
  }

  /** Converts SignalR's error. `sent` is the server's code: empty if its HubException has none, undefined for other errors. @internal */
  static from(error: unknown): RefusedError {
    const text = error instanceof Error ? error.message : String(error);
    const [, sent, message = text] = HUB_EXCEPTION.exec(text) ?? [];
    const code =
      sent ||
      (text.startsWith("Failed to invoke") ? "InvalidRequest"
      : sent === undefined ? "InternalError"
      : CODES_BY_TEXT.find(([pattern]) => pattern.test(message))?.[1]);
    return new RefusedError(message, { cause: error, code });
  }
}

// Avoids a lookbehind, which Safari before 16.4 does not support.
const asWord = (text: string): RegExp =>
  new RegExp(`(^|[^\\p{L}\\p{M}\\p{N}_])${text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")}(?![\\p{L}\\p{M}\\p{N}_])`, "u");
