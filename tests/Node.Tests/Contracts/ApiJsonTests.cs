using System.Text;
using System.Text.Json;

namespace AkkaKv.Node.Tests;

public sealed class ApiJsonTests
{
    [Fact]
    public void Statistics_from_another_release_should_be_forwarded_unchanged()
    {
        const string Report = """{"load":{"reads":{"perSecond":1.5}},"future":[1]}""";
        var member = new MemberInfo { Figures = new MemberStatistics { Received = JsonElement.Parse(Report) } };

        Assert.EndsWith($"\"figures\":{Report}}}", Serialize(new ClusterStatus { Members = [member] })[..^2], StringComparison.Ordinal);
    }

    [Fact]
    public void Missing_fields_should_keep_their_defaults_and_unknown_fields_should_be_ignored()
    {
        var status = ClusterStatus.Parse("""{"hints":{},"future":1}"""u8);

        Assert.Equal(ClusterStatus.Unknown, status.State);
        Assert.Empty(status.Members);
        Assert.Empty(status.Hints!.Targets);
    }

    [Fact]
    public void Times_should_keep_their_released_formats()
    {
        var time = new DateTimeOffset(2026, 1, 31, 12, 0, 0, TimeSpan.Zero);
        var events = new EventsResponse { Events = [new EventEntry { At = time }] };
        var hints = new HintsResponse { Targets = [new HintTargetInfo { Oldest = time }] };

        Assert.Contains("\"at\":\"2026-01-31T12:00:00.000Z\"", Serialize(events), StringComparison.Ordinal);
        Assert.Contains("\"oldest\":\"2026-01-31T12:00:00+00:00\"", Serialize(hints), StringComparison.Ordinal);
    }

    [Fact]
    public void Unknown_lane_port_should_be_written_as_null() =>
        Assert.Contains("\"port\":null", Serialize(new LanesResponse { Nodes = [new LaneAddressInfo()] }), StringComparison.Ordinal);

    private static string Serialize<T>(T contract) => Encoding.UTF8.GetString(ApiJson.Serialize(contract));
}
