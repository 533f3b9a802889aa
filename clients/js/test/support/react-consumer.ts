// An application's use of the React types.

import type { PageSnapshot, PresenceProviderProps } from "../../dist/react.js";

export const placeholder: PageSnapshot = { users: [], offset: 0, total: 0, isLoading: true, status: "active", error: undefined };

export const tokenOf = (props: PresenceProviderProps) => props.getToken?.();
