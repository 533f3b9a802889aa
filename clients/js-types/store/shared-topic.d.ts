import type { RefusedError } from "../common/refused-error.js";
import type { AnyMeta, PresenceUser, SubscriptionStatus, TopicMessage } from "../common/types.js";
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
        readonly sameDataAs: "watch";
    };
    readonly track: {
        readonly isPresent: true;
        readonly feed: undefined;
        readonly sameDataAs: "track";
    };
    readonly watch: {
        readonly isPresent: false;
        readonly feed: "list";
        readonly sameDataAs: "join";
    };
    readonly listen: {
        readonly isPresent: false;
        readonly feed: undefined;
        readonly sameDataAs: "listen";
    };
};
export type Mode = keyof typeof MODES;
/** What one hook needs from a topic. */
export interface HookRequest {
    topic: string;
    mode: Mode;
    key?: string | undefined;
    metaJson?: string | undefined;
    /** Rewords a rejection for the log. */
    explain?: (error: RefusedError | undefined) => RefusedError | undefined;
    onMessage?: (message: TopicMessage) => void;
    onMissed?: () => void;
    onSubscribed?: () => void;
}
export declare const LOADING: TopicSnapshot<any>;
