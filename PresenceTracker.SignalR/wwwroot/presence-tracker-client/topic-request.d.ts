import type { RefusedError } from "./refused-error.js";
import type { Change } from "./topic-state.js";
import type { SubscriptionStatus, TopicMessage } from "./types.js";
/** What the server sends about the users of a topic. */
export type Feed = "list" | "count";
export interface RequestOptions {
    /** Whether the client is to be listed in the topic. */
    isPresent: boolean;
    /** Undefined for a request that needs neither the list nor the count. */
    feed: Feed | undefined;
    /** A declarative request has no caller that could handle a rejection, so it never gives up and never reverts its meta. */
    isDeclarative: boolean;
}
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
/** What one `Presence`, or one group of React hooks, wants from a topic, and what has been reported to it. */
export declare class TopicRequest {
    #private;
    readonly isPresent: boolean;
    readonly feed: Feed | undefined;
    readonly isDeclarative: boolean;
    readonly observer: RequestObserver;
    /** Undefined leaves the choice to other requests, and then to the server. */
    key: string | undefined;
    metaJson: string | undefined;
    wantsMessages: boolean;
    status: SubscriptionStatus;
    error: RefusedError | undefined;
    /** Whether the observer has received a list or a count. */
    hasData: boolean;
    /** Why the request was removed from its topic; undefined until then. */
    closedBy: Error | undefined;
    /** Whether a call is in flight for this request. */
    isSending: boolean;
    constructor({ isPresent, feed, isDeclarative }: RequestOptions, observer: RequestObserver);
    get hasUnansweredCallers(): boolean;
    get wasAccepted(): boolean;
    get hasAnsweredCallers(): boolean;
    /** Resolves with the ref of the presence, when the server has accepted the request as it is now. */
    whenAccepted(): Promise<string>;
    /** Marks the current meta and callers as those that the next reply applies to. */
    beginCall(): void;
    accept(ref: string): void;
    acceptWithoutCall(): void;
    /** @param error Why the call failed, if it did. */
    endCall(error?: Error): void;
    /**
     * Passes a rejection to the callers of the call, if it is their concern. Returns false if it is not, and the call must be retried.
     * A rejected first join closes the request, and a rejected meta gives way to the one that was accepted last.
     */
    tryReject(error: RefusedError, { isUpdate }: {
        isUpdate: boolean;
    }): boolean;
    resolveCallers(): void;
    /** Settles the callers, except those of a call in flight, which get its result. */
    close(reason: Error): void;
    endByRemoval(error: RefusedError): void;
    setStatus(status: SubscriptionStatus, error: RefusedError | undefined): void;
    deliver(message: TopicMessage): void;
    markGap(): void;
    /** Reports a gap in the messages when they flow again, so that the application can fetch all that it has missed. */
    trackDelivery({ isListening, isServed }: {
        isListening: boolean;
        isServed: boolean;
    }): void;
}
