import { RefusedError } from "./refused-error.js";
const CONNECTIONS_MAX = 4;
/**
 * Whether a new sign-in may help where the server refuses what it took before. Each connection asks for a token, and each interrupts all rooms: whoever is still
 * refused after a few has lost the right.
 */
export class SignIns {
    #refusedOn;
    #refusedConnections = 0;
    /** @param life The connection on which it is refused. */
    mayHelp(error, life) {
        // A ban shows that the server knows the user.
        if (!(error instanceof RefusedError) || error.isForEverybody || error.message.startsWith("banned ")) {
            return false;
        }
        if (this.#refusedOn !== life) {
            this.#refusedOn = life;
            this.#refusedConnections++;
        }
        // Where the server says that it lacks a sign-in, nothing else helps, however late the token comes.
        return error.isOfStranger || this.#refusedConnections <= CONNECTIONS_MAX;
    }
    /** The server has taken it. */
    reset() {
        this.#refusedOn = undefined;
        this.#refusedConnections = 0;
    }
}
