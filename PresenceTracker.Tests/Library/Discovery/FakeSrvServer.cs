using System.Buffers.Binary;
using System.Net.Sockets;

namespace PresenceTracker.Tests.Library.Discovery;

/// <summary>A DNS server on loopback that answers every query with the same SRV records.</summary>
internal sealed class FakeSrvServer : IDisposable
{
    private const int HeaderBytes = 12;

    // After the name: two bytes of type, two of class.
    private const int TypeAndClassBytes = 4;

    private readonly UdpClient _socket = new(new IPEndPoint(IPAddress.Loopback, 0));

    public FakeSrvServer() => _ = AnswerAsync();

    public IPEndPoint Address => (IPEndPoint)_socket.Client.LocalEndPoint!;

    public IReadOnlyList<(string Target, ushort Port)> Records { get; set; } = [];

    public List<string> Queries { get; } = [];

    public void Dispose() => _socket.Dispose();

    private async Task AnswerAsync()
    {
        try
        {
            while (true)
            {
                var query = await _socket.ReceiveAsync();
                await _socket.SendAsync(AnswerTo(query.Buffer), query.RemoteEndPoint);
            }
        }
        catch (Exception ended) when (ended is ObjectDisposedException or SocketException)
        {
            // The test is over.
        }
    }

    /// <summary>RFC 1035, section 4: a header, the question once more, and the records.</summary>
    private byte[] AnswerTo(byte[] question)
    {
        var end = HeaderBytes;
        var labels = new List<string>();
        for (; question[end] > 0; end += 1 + question[end])
        {
            labels.Add(Encoding.ASCII.GetString(question, end + 1, question[end]));
        }

        Queries.Add(string.Join('.', labels));
        end += 1 + TypeAndClassBytes;
        var answer = new List<byte>(question[..end]);

        // Flags for a successful response, then the counts: one question, the answers, and no other records.
        byte[] header = [0x81, 0x80, 0, 1, 0, (byte)Records.Count, 0, 0, 0, 0];
        answer.RemoveRange(2, header.Length);
        answer.InsertRange(2, header);
        foreach (var (target, port) in Records)
        {
            byte[] name = [.. target.Split('.').SelectMany(label => Encoding.ASCII.GetBytes(label).Prepend((byte)label.Length)), 0];

            // A pointer to the question's name, type SRV (33), class IN, a TTL of 0, and the length of the data.
            answer.AddRange([0xC0, HeaderBytes, 0, 33, 0, 1, 0, 0, 0, 0, 0, (byte)(6 + name.Length)]);

            // Priority and weight.
            answer.AddRange([0, 0, 0, 0]);
            var portBytes = new byte[2];
            BinaryPrimitives.WriteUInt16BigEndian(portBytes, port);
            answer.AddRange([.. portBytes, .. name]);
        }

        return [.. answer];
    }
}
