using System.Globalization;
using System.IO.Hashing;
using System.Text;

namespace PresenceTracker.Simulator.Reports;

/// <summary>Writes one line per simulated event, and hashes the lines. Does nothing if tracing is off.</summary>
internal sealed class TraceWriter(EventQueue events, bool isOn, TextWriter? output)
{
    private readonly XxHash3 _hash = new();

    /// <summary>The hash of all lines so far, for checking that two runs are identical.</summary>
    public ulong Hash => _hash.GetCurrentHashAsUInt64();

    public void Write(SimulatedNode node, object entry)
    {
        if (isOn)
        {
            Append(node.Name, $"{entry}");
        }
    }

    public void Write(SimulatedNode node, Envelope envelope)
    {
        if (isOn)
        {
            Append(node.Name, $"<- {envelope.From.Name} {TraceText.Of(envelope)}");
        }
    }

    public void Write(string entry)
    {
        if (isOn)
        {
            Append("-", entry);
        }
    }

    private void Append(string source, string entry)
    {
        var line = string.Create(CultureInfo.InvariantCulture, $"{events.Now.Ticks / 10_000_000.0, 12:f7} {source, -6} {entry}\n");
        _hash.Append(Encoding.UTF8.GetBytes(line));
        output?.Write(line);
    }
}
