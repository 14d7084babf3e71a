using System.Diagnostics;

namespace AkkaKv.Protocol.Tests;

public sealed class ClientTelemetryTests
{
    [Fact]
    public async Task Held_lock_should_not_be_an_error_span()
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "AkkaKv.Client",
            Sample = (ref _) => ActivitySamplingResult.AllData,
        };
        ActivitySource.AddActivityListener(listener);
        Activity? recorded = null;

        await ClientTelemetry.MeasureAsync(new Get("lock/a"), span =>
        {
            recorded = span;
            return Task.FromResult<ClientReply>(new LeaseHeld("other", TimeSpan.FromSeconds(1)));
        });

        Assert.Equal(ActivityStatusCode.Unset, recorded!.Status);
        Assert.Equal("LeaseHeld", recorded.GetTagItem("db.response.status_code"));
    }
}
