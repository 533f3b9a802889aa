import type { RefusedError } from "../common/refused-error.js";
import type { AnyMeta, PresenceUser, SubscriptionStatus, TopicMessage } from "../common/types.js";
import type { PresenceClient } from "../presence-client.js";
/** The list of a topic. Immutable. */
export interface PresenceSnapshot<TMeta extends object = AnyMeta> {
    /** The users in the topic, sorted by key. The list keeps its last value while the client is disconnected. */
    users: readonly PresenceUser<TMeta>[];
    /** True until the first list or error arrives. */
    isLoading: boolean;
    /** Why the server rejected the join or the meta, or ended the subscription. The list is empty while the user has no access. */
    error: RefusedError | undefined;
}
/** The result of `usePresence`. Immutable. */
export interface TopicSnapshot<TMeta extends object = AnyMeta> extends PresenceSnapshot<TMeta> {
    /** The number of users in the topic. */
    count: number;
    status: SubscriptionStatus;
}
export declare const MODES: {
    readonly join: {
        readonly isPresent: true;
        readonly feed: "list";
    };
    readonly joinCount: {
        readonly isPresent: true;
        readonly feed: "count";
    };
    readonly track: {
        readonly isPresent: true;
        readonly feed: undefined;
    };
    readonly watch: {
        readonly isPresent: false;
        readonly feed: "list";
    };
    readonly watchCount: {
        readonly isPresent: false;
        readonly feed: "count";
    };
    readonly listen: {
        readonly isPresent: false;
        readonly feed: undefined;
    };
};
export type Mode = keyof typeof MODES;
/** What one hook needs from a topic. */
export interface HookRequest {
    topic: string;
    mode: Mode;
    key?: string | undefined;
    metaJson?: string | undefined;
    onMessage?: (message: TopicMessage) => void;
    onMissed?: () => void;
}
export declare const LOADING: TopicSnapshot<any>;
/** One request and one snapshot for all the hooks that use a topic in the same mode. */
export declare class SharedTopic {
    #private;
    snapshot: TopicSnapshot<any>;
    constructor({ topics, internalLog: log }: PresenceClient, { topic: name, mode }: HookRequest, notify: () => void);
    /** @param hooks Newest first. The newest key and the newest meta win. */
    apply(hooks: readonly HookRequest[]): void;
    leave(): void;
}
