import type { TopicMessage } from "./types.js";
export interface InboxObserver {
    deliver(topic: string, message: TopicMessage): void;
    /** @param topic Undefined for all topics. */
    missed(topic?: string): void;
}
/**
 * Merges the messages of consecutive connections, so that each is delivered once and in its sender's order. While two connections
 * overlap, the new one's messages are held until the previous one has delivered all that came before them.
 */
export declare class MessageInbox {
    #private;
    constructor(observer: InboxObserver);
    beginConnection(): void;
    beginOverlap(): void;
    receive(topic: string, message: TopicMessage): void;
    receiveFromPrevious(topic: string, message: TopicMessage): void;
    previousHasGap(topic: string): void;
    /** @param isFlushed Whether the previous connection has delivered everything that was sent before the new one listened. */
    endOverlap({ isFlushed }: {
        isFlushed: boolean;
    }): void;
}
