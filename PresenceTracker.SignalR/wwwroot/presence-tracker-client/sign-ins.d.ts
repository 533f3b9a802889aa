/**
 * Whether a new sign-in may help where the server refuses what it took before. Each connection asks for a token, and each interrupts all rooms: whoever is still
 * refused after a few has lost the right.
 */
export declare class SignIns {
    #private;
    /** @param life The connection on which it is refused. */
    mayHelp(error: unknown, life: AbortSignal): boolean;
    /** The server has taken it. */
    reset(): void;
}
