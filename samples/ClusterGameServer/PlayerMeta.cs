namespace ClusterGameServer;

/// <summary>The player's metadata, which is visible to other players.</summary>
internal sealed record PlayerMeta(int Level);
