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

/** The server rejected a call, or ended a subscription or the connection. `message` is for people; use `code` in your program. */
export class RefusedError extends Error {
  override readonly name = "RefusedError";

  /** The stable error code. It can be undefined if your own hub method or filter threw the error. */
  readonly code: PresenceErrorCode | undefined;

  constructor(message?: string, options?: ErrorOptions & { code?: PresenceErrorCode | undefined }) {
    super(message, options);
    this.code = options?.code;
  }

  /** Whether the error came from the server, which always names the method in quotes. @internal */
  static isAnswer(error: unknown, method: string): boolean {
    return error instanceof Error && error.message.includes(`'${method}'`);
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
      : undefined);
    return new RefusedError(message, { cause: error, code });
  }
}

// Avoids a lookbehind, which Safari before 16.4 does not support.
const asWord = (text: string): RegExp =>
  new RegExp(`(^|[^\\p{L}\\p{M}\\p{N}_])${text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")}(?![\\p{L}\\p{M}\\p{N}_])`, "u");
