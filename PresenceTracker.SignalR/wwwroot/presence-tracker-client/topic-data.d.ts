import type { TopicRequest } from "./topic-request.js";
import type { Diff, Entries } from "./types.js";
/** The list or count of a topic, shared by all its requests. It keeps its last value while the server sends nothing. */
export declare class TopicData {
    #private;
    constructor(getRequests: () => readonly TopicRequest[]);
    get entries(): Entries<any>;
    get count(): number;
    isLiveFor({ feed }: TopicRequest): boolean;
    /** The server has stopped sending changes. */
    suspend(): void;
    /** Frees the list, unless a request is showing it. */
    discardUnusedList(): void;
    /** Gives a request its first data, if there is any. To the request, every user has just joined. */
    attach(request: TopicRequest): void;
    takeState(state: Entries<any>): void;
    takeDiff(diff: Diff<any>): void;
    takeCount(count: number): void;
}
