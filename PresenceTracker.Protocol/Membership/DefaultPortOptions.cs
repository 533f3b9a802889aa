namespace PresenceTracker.Protocol.Membership;

/// <summary>Identifies a process to the others that compete for the default node port on its machine.</summary>
/// <param name="Application">A hash of the application's name and environment, and of its cluster name.</param>
/// <param name="Folder">A hash of the application's folder. Copies in different folders may serve different customers.</param>
/// <param name="Process">Unique for each process. The nodes of one process, as in parallel tests, do not join each other.</param>
internal sealed record DefaultPortOptions(string Application, string Folder, string Process)
{
    /// <summary>The default address, if another process held it when this node started. Otherwise null.</summary>
    public string? HeldAddress { get; init; }
}
