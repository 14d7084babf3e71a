using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

/// <summary>
/// Forwards a member's statistics unchanged. The member may run another release, and a round trip through
/// <see cref="MemberStatistics"/> would drop the fields that it adds and invent the fields that it lacks.
/// </summary>
internal sealed class ReceivedStatisticsConverter : JsonConverter<MemberStatistics>
{
    public override MemberStatistics? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        JsonSerializer.Deserialize(ref reader, ApiJson.TypeInfo<MemberStatistics>());

    public override void Write(Utf8JsonWriter writer, MemberStatistics value, JsonSerializerOptions options)
    {
        if (value.Received is { } received) received.WriteTo(writer);
        else JsonSerializer.Serialize(writer, value, ApiJson.TypeInfo<MemberStatistics>());
    }
}
