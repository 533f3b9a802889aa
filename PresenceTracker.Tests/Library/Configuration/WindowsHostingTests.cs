using System.Security.Cryptography;

namespace PresenceTracker.Tests.Library.Configuration;

/// <summary>The rules for services and IIS, which can be tested on any system. <c>WineTests</c> runs them on the Windows runtime.</summary>
public sealed class WindowsHostingTests
{
    [Theory]
    [InlineData("Windows/System32", false, "App")]
    [InlineData("WINDOWS", false, "App")]
    [InlineData("Windows/System32", true, "App")]
    [InlineData("WindowsApps", false, "WindowsApps")]
    public void A_relative_path_never_means_the_Windows_folder(string workingDirectory, bool exists, string expected)
    {
        using var drive = new TestFolder();
        Directory.CreateDirectory(PathOf(workingDirectory));
        if (exists)
            drive.Write($"{workingDirectory}/presence.db", "");

        Assert.Equal(PathOf($"{expected}/presence.db"), Resolve("presence.db"));
        Assert.Equal(PathOf("Data/presence.db"), Resolve(PathOf("Data/presence.db")));

        string PathOf(string path) => Path.GetFullPath(path, drive.FullName);

        string Resolve(string path) => RelativePaths.Resolve(path, PathOf(workingDirectory), PathOf("Windows"), PathOf("App"));
    }

    [Fact]
    public void A_store_in_the_Windows_folder_is_not_replaced_by_an_empty_one()
    {
        using var drive = new TestFolder();
        var (old, resolved) = (drive.Write("in-windows.db", ""), Path.Combine(drive.FullName, "in-app.db"));

        var error = Assert.Throws<ArgumentException>(() => Sqlite.SqliteConnectionString.CheckNoOtherFile(resolved, old));

        Assert.All([old, resolved], path => Assert.Contains(path, error.Message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(0x80070002, "Load User Profile")]
    [InlineData(0x80090016, "Load User Profile")]
    [InlineData(0x80070056, "valid files")]
    public void A_key_that_Windows_cannot_store_is_not_blamed_on_the_files(uint error, string expected) =>
        Assert.Contains(
            expected,
            NodeTls.ExpectedFor(new CryptographicException(unchecked((int)error)), "valid files"),
            StringComparison.Ordinal
        );
}
