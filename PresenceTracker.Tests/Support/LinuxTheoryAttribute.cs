namespace PresenceTracker.Tests.Support;

/// <summary>A theory about a feature that only Linux has.</summary>
internal sealed class LinuxTheoryAttribute : TheoryAttribute
{
    public LinuxTheoryAttribute() => Skip = OperatingSystem.IsLinux() ? null : "Requires Linux.";
}
