import type { RefusedError } from "../common/refused-error.js";
import type { SubscriptionStatus, TopicMessage } from "../common/types.js";
import { policyOf } from "../connections/error-policy.js";
import { ListTooLargeError } from "./list-too-large-error.js";
import type { Change } from "./topic-state.js";

/** What the server sends about the users of a topic. */
export type Feed = "list";

/** The `Presence`, or the group of React hooks, that has made a request. */
export interface RequestObserver {
  /** The server has sent the list or a diff. */
  synced(changes: Change<any>[]): void;
  statusChanged(): void;
  message(message: TopicMessage): void;
  messagesMissed(): void;

  /** Every later message is delivered or reported as missed. Called at first, and after each `messagesMissed`. */
  subscribed?(): void;

  /** The server ended the subscription, or rejected a call that no caller is waiting for. */
  interrupted?(error: RefusedError): void;

  /** A moderator has disconnected the user from the topic, and the request is closed. */
  removed?(error: RefusedError): void;
}

/** The promise of the application's `join`, `watch` or `update`, which is waiting for the server. */
interface Caller {
  resolve(ref: string): void;
  reject(error: Error): void;

  /** `sent` once a hub call includes its change. An `accepted` one may still wait for the first list, until `resolveAcceptedCallers`. */
  stage: "unsent" | "sent" | "accepted";

  /** The server's ID of the presence (`phx_ref`). Empty until the call is accepted, and for a watch. */
  ref: string;
}

/**
 * What one observer wants from a topic: to be listed, to receive its users, or to receive its messages. `Topic` merges all requests into
 * hub calls, one at a time, and reports each here: `beginCall`, `acceptCall` if it succeeds, `endCall`, and `tryReject` if it is rejected.
 * The request then settles the application's promises.
 */
export class TopicRequest {
  /** Whether the client is to be listed in the topic. */
  readonly isPresent: boolean;

  /** Undefined for a request that does not need the list. */
  readonly feed: Feed | undefined;

  /** True for React hooks. They have no promise that could be rejected, so their request is retried, and never reverts its meta. */
  readonly isDeclarative: boolean;
  readonly observer: RequestObserver;

  /** The key (user ID) and meta (user data) to be listed with. Undefined leaves the choice to other requests, and then to the server. */
  key: string | undefined;
  metaJson: string | undefined;
  wantsMessages = false;

  status: SubscriptionStatus = "pending";
  error: RefusedError | undefined;

  /** Whether the observer has received a list. */
  hasData = false;

  /** Whether the server has confirmed that it sends the topic's messages. */
  isSubscribed = false;

  /** Why the request was removed from its topic; undefined until then. */
  closedBy: Error | undefined;

  /** Whether a hub call is in flight for this request. */
  isSending = false;
  #callers: Caller[] = [];
  #sentMetaJson: string | undefined;

  // What a rejected update reverts to. Undefined until the server first accepts the request.
  #lastAccepted: { metaJson: string | undefined } | undefined;

  // The topic's messages. `interrupted` means that some may have been missed, and that the observer has not been notified yet.
  #delivery: "notStarted" | "flowing" | "interrupted" = "notStarted";

  constructor({ isPresent, feed, isDeclarative }: Pick<TopicRequest, "isPresent" | "feed" | "isDeclarative">, observer: RequestObserver) {
    this.isPresent = isPresent;
    this.feed = feed;
    this.isDeclarative = isDeclarative;
    this.observer = observer;
  }

  get wasAccepted(): boolean {
    return this.#lastAccepted !== undefined;
  }

  get hasUnacceptedCallers(): boolean {
    return this.#callers.some(caller => caller.stage !== "accepted");
  }

  get hasAcceptedCallers(): boolean {
    return this.#callers.some(caller => caller.stage === "accepted");
  }

  /** Resolves with the ref of the presence, when the server has accepted the request as it is now. */
  whenAccepted(): Promise<string> {
    return new Promise((resolve, reject) => this.#callers.push({ resolve, reject, stage: "unsent", ref: "" }));
  }

  /** Marks the current meta and callers as those that the next reply applies to. */
  beginCall(): void {
    this.isSending = true;
    this.#sentMetaJson = this.metaJson;
    this.#callers.filter(caller => caller.stage === "unsent").forEach(caller => (caller.stage = "sent"));
  }

  acceptCall(ref: string): void {
    this.#lastAccepted = { metaJson: this.#sentMetaJson };
    this.#callers.filter(caller => caller.stage === "sent").forEach(caller => Object.assign(caller, { stage: "accepted", ref }));
  }

  /** For a watch whose data the server is already sending. */
  acceptWithoutCall(): void {
    this.#lastAccepted = { metaJson: this.metaJson };
    this.#callers.forEach(caller => (caller.stage = "accepted"));
  }

  /** Settles the callers that `close` has left to this call. `error` is why the call failed, if it did. */
  endCall(error?: Error): void {
    this.isSending = false;
    if (this.closedBy) {
      this.resolveAcceptedCallers();
      this.#callers.splice(0).forEach(caller => caller.reject(error ?? this.closedBy!));
    }
  }

  /** Returns true if the request is closed or a caller has received the error. Otherwise the topic must retry the call. */
  tryReject(error: RefusedError, { isUpdate }: { isUpdate: boolean }): boolean {
    if (this.closedBy || this.isDeclarative || (error instanceof ListTooLargeError && error.isTentative && !this.#lastAccepted)) {
      return this.closedBy !== undefined;
    }

    // The first join or watch is not retried.
    if (!this.#lastAccepted) {
      this.fail(error);
      return true;
    }

    // A rejoin that failed because of the server, such as an overloaded one, says nothing about the meta that it carried.
    if (!isUpdate && policyOf(error) === "temporary") {
      return false;
    }

    // Reverts the rejected meta, unless a later update has replaced it.
    const rejected = this.#removeCallers(caller => caller.stage === "sent");
    rejected.forEach(caller => caller.reject(error));
    if (!this.hasUnacceptedCallers) {
      this.metaJson = this.#lastAccepted.metaJson;
    }

    return rejected.length > 0;
  }

  resolveAcceptedCallers(): void {
    this.#removeCallers(caller => caller.stage === "accepted").forEach(caller => caller.resolve(caller.ref));
  }

  /** Ends the request for good. Settles the callers, except those of a call in flight, which get its result. */
  close(reason: Error): void {
    this.closedBy = reason;
    this.hasData = false;
    this.resolveAcceptedCallers();
    this.#removeCallers(caller => !this.isSending || caller.stage === "unsent").forEach(caller => caller.reject(reason));
  }

  fail(error: RefusedError): void {
    this.close(error);
    this.setStatus("failed", error);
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
    this.#delivery = this.#delivery === "notStarted" ? "flowing" : this.#delivery;
    this.observer.message(message);
  }

  markGap(): void {
    this.#delivery = "interrupted";
  }

  /** Notifies the observer of a gap that has ended. */
  reportGap(): void {
    this.observer.messagesMissed();
    if (this.isSubscribed) {
      this.observer.subscribed?.();
    }
  }

  /**
   * Notes a gap if the server has stopped sending messages (`isListening`), or an error keeps it from starting. Reports the gap once they
   * flow again and the join or watch is in effect (`isServed`), so that the application can fetch all that it has missed.
   */
  trackDelivery({ isListening, isServed }: { isListening: boolean; isServed: boolean }): void {
    const [before, wasSubscribed] = [this.#delivery, this.isSubscribed];
    this.isSubscribed = this.wantsMessages && !this.closedBy && isListening && isServed;
    if (!this.wantsMessages || this.closedBy) {
      this.#delivery = "notStarted";
    } else if (!isListening && (before === "flowing" || this.error)) {
      this.#delivery = "interrupted";
    } else if (this.isSubscribed) {
      this.#delivery = "flowing";
      if (before === "interrupted") {
        this.reportGap();
      } else if (!wasSubscribed) {
        this.observer.subscribed?.();
      }
    }
  }

  #removeCallers(matches: (caller: Caller) => boolean): Caller[] {
    const removed = this.#callers.filter(matches);
    this.#callers = this.#callers.filter(caller => !matches(caller));
    return removed;
  }
}
