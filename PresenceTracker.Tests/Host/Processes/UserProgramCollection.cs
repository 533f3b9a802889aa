using PresenceTracker.Tests.Packages;

namespace PresenceTracker.Tests.Host.Processes;

/// <summary>
/// Tests that build and run sample applications. They run one at a time, in parallel with <see cref="SlowProcessCollection"/>.
/// </summary>
[CollectionDefinition(Name)]
public sealed class UserProgramCollection : ICollectionFixture<PackageFolder>
{
    public const string Name = "programs of users";
}
