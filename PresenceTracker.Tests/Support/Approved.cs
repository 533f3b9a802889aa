using System.Runtime.CompilerServices;

namespace PresenceTracker.Tests.Support;

/// <summary>Compares text with a file beside the test, so that every change to it is deliberate and visible in review.</summary>
internal static class Approved
{
    public static void Verify(string name, string actual, [CallerFilePath] string test = "")
    {
        var path = Path.Combine(Path.GetDirectoryName(test)!, name);
        var approved = File.ReadAllText($"{path}.approved.txt");
        if (approved == actual)
            return;

        File.WriteAllText($"{path}.received.txt", actual);
        var added = actual.Split('\n').Except(approved.Split('\n')).Select(line => "+ " + line);
        var gone = approved.Split('\n').Except(actual.Split('\n')).Select(line => "- " + line);
        Assert.Fail(
            $"The text differs from {name}.approved.txt. If that is intended, replace that file with {path}.received.txt.\n"
                + string.Join('\n', gone.Concat(added))
        );
    }
}
