import { createContext, type ReactNode, use } from "react";
import { useStoredData } from "./hooks";
import { type Profile, topicOfUser } from "./model";
import { ErrorText } from "./widgets";

const ProfileContext = createContext<Profile | undefined>(undefined);

/** Returns the signed-in user's stored settings, which are the same in all of their tabs. */
export const useProfile = (): Profile => use(ProfileContext)!;

export function ProfileProvider({ userId, children }: { userId: string; children: ReactNode }) {
  const { data: profile, error } = useStoredData<Profile>("me", topicOfUser(userId));
  return (
    <>
      <ErrorText error={error} />
      {profile ? <ProfileContext value={profile}>{children}</ProfileContext> : <p className="loading">Loading…</p>}
    </>
  );
}
