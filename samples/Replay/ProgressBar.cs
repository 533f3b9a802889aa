using System.Diagnostics;
using System.Globalization;

namespace Replay;

/// <summary>Shows the replay's progress on one line. If the output is redirected, prints a new line every few seconds.</summary>
internal sealed class ProgressBar(TextWriter output, int totalEvents)
{
    private const int Width = 30;
    private static readonly TimeSpan Period = Console.IsOutputRedirected ? TimeSpan.FromSeconds(5) : TimeSpan.FromMilliseconds(100);

    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private TimeSpan _next;

    public int Events { get; private set; }

    public TimeSpan Elapsed => _watch.Elapsed;

    public double EventsPerSecond => Events / Elapsed.TotalSeconds;

    public void Step(int minute, string note)
    {
        Events++;
        if (Events < totalEvents && Elapsed < _next)
        {
            return;
        }

        _next = Elapsed + Period;
        var fraction = (double)Events / totalEvents;
        var bar = new string('#', (int)(Width * fraction)).PadRight(Width, '-');
        var line = string.Create(
            CultureInfo.InvariantCulture,
            $"[{bar}] {100 * fraction, 5:F1} %  {EventsPerSecond, 7:N0} events/s  {Trace.DateOf(minute):yyyy-MM-dd HH:mm}  {note}"
        );
        if (Console.IsOutputRedirected)
        {
            output.WriteLine(line);
        }
        else
        {
            // Pad the line to overwrite a longer previous one.
            output.Write($"\r{line, -110}");
        }
    }
}
