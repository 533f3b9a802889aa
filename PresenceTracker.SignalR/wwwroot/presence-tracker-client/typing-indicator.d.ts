/** The payload of a `typing` message. A message without one means that the sender is typing. */
export type TypingPayload = {
    isTyping?: boolean;
} | null;
/** Throttles this user's `typing` messages for one topic, and tracks who is typing. Creating it has no side effects. */
export declare class TypingIndicator {
    #private;
    constructor(sendMessage: (payload: TypingPayload) => Promise<void>, logError: (error: unknown) => void);
    readonly getKeys: () => readonly string[];
    /** Sets the only listener. The returned function removes it, and cancels the timers. */
    readonly subscribe: (listener: () => void) => (() => void);
    readonly receive: (payload: TypingPayload, sender: string | null) => void;
    readonly notifyTyping: () => void;
    readonly stopTyping: () => void;
}
