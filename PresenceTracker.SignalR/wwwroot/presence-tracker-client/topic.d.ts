import type { Reconciler, Step, Subscription } from "./reconciler.js";
import type { RefusedError } from "./refused-error.js";
import { Retry } from "./retry.js";
import { type Session } from "./session.js";
import { TopicData } from "./topic-data.js";
import type { TopicRequest } from "./topic-request.js";
/** The subscription to one topic. The server allows one per connection, so this merges all requests for the topic. */
export declare class Topic implements Subscription {
    #private;
    readonly data: TopicData;
    readonly retries: readonly Retry[];
    /** @param onUnused Called when neither the client nor the server has any state for the topic. */
    constructor(name: string, reconciler: Reconciler, onUnused: () => void);
    get requests(): readonly TopicRequest[];
    /** Adds a request, or applies its new key or meta, which then take precedence over those of other requests. */
    put(request: TopicRequest): void;
    /** Resolves when the server no longer has anything that only this request needed. */
    remove(request: TopicRequest, reason: Error): Promise<void>;
    /** Calls `send` once no join is pending, because by default only members may send, and no move, which could reorder messages. */
    afterJoin(send: (session?: Session) => void): void;
    /** Whether the server has accepted the request's join or watch on the current connection. */
    serves(request: TopicRequest): boolean;
    /** The server has ended the whole subscription, or only its messages. */
    takeEnded(error: RefusedError, { onlyMessages }: {
        onlyMessages: boolean;
    }): void;
    /** The old connection of a move has lost its presence to a moderator. */
    takeRemovedOfPrevious(error: RefusedError): void;
    /** The server has rejected an update after its reply. The meta is sent again, and that call gets the verdict. */
    resendMeta(): void;
    /** A user who switches rooms must never be in no room, or friends would see them go offline. */
    mustOutlastAdditions(): boolean;
    reset(): void;
    nextStep(): Step | undefined;
    publish(): void;
}
