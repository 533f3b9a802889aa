namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>Tests that share the packages, and the programs that are built from them.</summary>
[CollectionDefinition(Name)]
public sealed class UserProgramCollection : ICollectionFixture<PackageFolder>
{
    public const string Name = "programs of users";
}
