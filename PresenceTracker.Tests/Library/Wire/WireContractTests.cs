using Google.Protobuf.Reflection;
using PresenceTracker.Wire.Schema;

namespace PresenceTracker.Tests.Library.Wire;

/// <summary>Compares the wire format with wire.approved.txt, so that every change to it is deliberate and visible in review.</summary>
public sealed class WireContractTests
{
    [Fact]
    public void The_wire_format_matches_the_approved_file() => Approved.Verify("wire", Contract());

    [Fact]
    public void Every_manifest_names_a_message_of_the_schema() =>
        Assert.All(PresenceSerializer.Kinds, kind =>
            Assert.NotNull(PresenceReflection.Descriptor.FindTypeByName<MessageDescriptor>(kind.Message.Name))
        );

    private static string Contract()
    {
        var text = new StringBuilder();
        text.Append($"serializer {PresenceSerializer.Number}\n");
        foreach (var kind in PresenceSerializer.Kinds)
        {
            text.Append($"manifest {kind.Manifest} = {kind.Message.Name}\n");
        }

        foreach (var message in PresenceReflection.Descriptor.MessageTypes.OrderBy(message => message.Name, StringComparer.Ordinal))
        {
            text.Append($"\nmessage {message.Name}\n");
            foreach (var field in message.Fields.InFieldNumberOrder())
            {
                text.Append($"  {field.FieldNumber} {field.Name} {TypeOf(field)}\n");
            }
        }

        return text.ToString();
    }

    private static string TypeOf(FieldDescriptor field)
    {
        var type = field.FieldType == FieldType.Message ? field.MessageType.Name : field.FieldType.ToString().ToLowerInvariant();
        return (field.IsRepeated, field.IsPacked && field.FieldType != FieldType.Message, field.ToProto().Proto3Optional) switch
        {
            (true, true, _) => $"{type} packed",
            (true, false, _) => $"{type} repeated",
            (_, _, true) => $"{type} optional",
            _ => type,
        };
    }
}
