import type { RefusedError } from "../common/refused-error.js";
import type { SubscriptionStatus, TopicMessage } from "../common/types.js";
import { policyOf } from "../connections/error-policy.js";
import type { Change } from "./topic-state.js";

/** What the server sends about the users of a topic. */
export type Feed = "list" | "count";

export interface RequestObserver {
  synced(changes: Change<any>[]): void;
  statusChanged(): void;
  message(message: TopicMessage): void;
  messagesMissed(): void;

  /** The server ended the subscription, or rejected a call that no caller is waiting for. */
  interrupted?(error: RefusedError): void;

  /** An operator has removed the presence, and the request is closed. */
  removed?(error: RefusedError): void;
}

/** A pending `join`, `watch` or `update`. */
interface Caller {
  resolve(ref: string): void;
  reject(error: Error): void;
  isSent?: boolean;

  /** Set when the server has accepted the call. */
  ref?: string;
}

/** What one `Presence`, or one group of React hooks, wants from a topic, and what has been reported to it. */
export class TopicRequest {
  /** Whether the client is to be listed in the topic. */
  readonly isPresent: boolean;

  /** Undefined for a request that needs neither the list nor the count. */
  readonly feed: Feed | undefined;

  /** A declarative request has no caller that could handle a rejection, so it never gives up and never reverts its meta. */
  readonly isDeclarative: boolean;
  readonly observer: RequestObserver;

  /** Undefined leaves the choice to other requests, and then to the server. */
  key: string | undefined;
  metaJson: string | undefined;
  wantsMessages = false;

  status: SubscriptionStatus = "pending";
  error: RefusedError | undefined;

  /** Whether the observer has received a list or a count. */
  hasData = false;

  /** Why the request was removed from its topic; undefined until then. */
  closedBy: Error | undefined;

  /** Whether a call is in flight for this request. */
  isSending = false;
  #callers: Caller[] = [];
  #sentMetaJson: string | undefined;
  #accepted: { metaJson: string | undefined } | undefined;
  #delivery: "none" | "flowing" | "interrupted" = "none";

  constructor({ isPresent, feed, isDeclarative }: Pick<TopicRequest, "isPresent" | "feed" | "isDeclarative">, observer: RequestObserver) {
    this.isPresent = isPresent;
    this.feed = feed;
    this.isDeclarative = isDeclarative;
    this.observer = observer;
  }

  get hasUnansweredCallers(): boolean {
    return this.#callers.some(caller => caller.ref === undefined);
  }

  get wasAccepted(): boolean {
    return this.#accepted !== undefined;
  }

  get hasAnsweredCallers(): boolean {
    return this.#callers.some(caller => caller.ref !== undefined);
  }

  /** Resolves with the ref of the presence, when the server has accepted the request as it is now. */
  whenAccepted(): Promise<string> {
    return new Promise((resolve, reject) => this.#callers.push({ resolve, reject }));
  }

  /** Marks the current meta and callers as those that the next reply applies to. */
  beginCall(): void {
    this.isSending = true;
    this.#sentMetaJson = this.metaJson;
    this.#callers.forEach(caller => (caller.isSent = true));
  }

  accept(ref: string): void {
    this.#accepted = { metaJson: this.#sentMetaJson };
    this.#callers.filter(caller => caller.isSent).forEach(caller => (caller.ref ??= ref));
  }

  acceptWithoutCall(): void {
    this.#accepted = { metaJson: this.metaJson };
    this.#callers.forEach(caller => (caller.ref ??= ""));
  }

  /** @param error Why the call failed, if it did. */
  endCall(error?: Error): void {
    this.isSending = false;
    if (this.closedBy) {
      this.resolveCallers();
      this.#take(() => true).forEach(caller => caller.reject(error ?? this.closedBy!));
    }
  }

  /**
   * Passes a rejection to the callers of the call, if it is their concern. Returns false if it is not, and the call must be retried.
   * A rejected first join closes the request, and a rejected meta gives way to the one that was accepted last.
   */
  tryReject(error: RefusedError, { isUpdate }: { isUpdate: boolean }): boolean {
    if (this.closedBy || this.isDeclarative) {
      return this.closedBy !== undefined;
    }

    if (!this.#accepted) {
      this.close(error);
      this.setStatus("failed", error);
      return true;
    }

    if (!isUpdate && policyOf(error) === "temporary") {
      return false;
    }

    const rejected = this.#take(caller => caller.isSent === true && caller.ref === undefined);
    rejected.forEach(caller => caller.reject(error));
    if (!this.hasUnansweredCallers) {
      this.metaJson = this.#accepted.metaJson;
    }

    return rejected.length > 0;
  }

  resolveCallers(): void {
    this.#take(caller => caller.ref !== undefined).forEach(caller => caller.resolve(caller.ref!));
  }

  /** Settles the callers, except those of a call in flight, which get its result. */
  close(reason: Error): void {
    this.closedBy = reason;
    this.hasData = false;
    this.resolveCallers();
    this.#take(caller => !(this.isSending && caller.isSent)).forEach(caller => caller.reject(reason));
  }

  endByRemoval(error: RefusedError): void {
    this.close(error);
    this.setStatus("failed", error);
    this.observer.removed?.(error);
  }

  setStatus(status: SubscriptionStatus, error: RefusedError | undefined): void {
    if (status !== this.status || error !== this.error) {
      this.status = status;
      this.error = error;
      this.observer.statusChanged();
    }
  }

  deliver(message: TopicMessage): void {
    // Messages can arrive before the join is accepted. A gap after them must be reported too.
    this.#delivery = this.#delivery === "none" ? "flowing" : this.#delivery;
    this.observer.message(message);
  }

  markGap(): void {
    this.#delivery = "interrupted";
  }

  /** Reports a gap in the messages when they flow again, so that the application can fetch all that it has missed. */
  trackDelivery({ isListening, isServed }: { isListening: boolean; isServed: boolean }): void {
    const before = this.#delivery;
    if (!this.wantsMessages || this.closedBy) {
      this.#delivery = "none";
    } else if (!isListening && (before === "flowing" || this.error)) {
      this.#delivery = "interrupted";
    } else if (isListening && isServed) {
      this.#delivery = "flowing";
      if (before === "interrupted") {
        this.observer.messagesMissed();
      }
    }
  }

  #take(matches: (caller: Caller) => boolean): Caller[] {
    const taken = this.#callers.filter(matches);
    this.#callers = this.#callers.filter(caller => !matches(caller));
    return taken;
  }
}
