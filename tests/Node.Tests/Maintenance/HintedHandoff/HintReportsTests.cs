using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class HintReportsTests
{
    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);

    private readonly Ring _ring = new(Rings.Of(A, B, C));
    private readonly HintIndex _hints = new();
    private readonly HintReports _reports;

    public HintReportsTests() => _reports = new HintReports(_hints);

    [Fact]
    public void Reports_should_be_sent_once_and_again_after_a_change()
    {
        Assert.Equal([B, C], Due());
        Assert.Empty(Due());

        Put(B, "a");
        Assert.Equal([B], Due());
        // Another hint in the same partition does not change the report.
        Put(B, "a");
        Assert.Empty(Due());
    }

    [Fact]
    public void Report_should_be_resent_after_a_reconnect_or_a_failed_delivery()
    {
        Due();
        _reports.Opened(B);
        Assert.Equal([B], Due());

        Put(C, "a");
        var (member, report) = Assert.Single(_reports.Due(_ring, A, _ => true));
        _reports.NotTaken(member, report);
        Assert.Equal([C], Due());
        // A newer report has been sent since.
        _reports.NotTaken(member, report);
        Assert.Empty(Due());
    }

    [Fact]
    public void Report_should_be_sent_only_once_the_lane_is_open()
    {
        Assert.Equal([C], _reports.Due(_ring, A, member => member != B).Select(due => due.Member));
        Assert.Equal([B], Due());
    }

    private IEnumerable<ReplicaId> Due() => _reports.Due(_ring, A, _ => true).Select(due => due.Member);

    private void Put(ReplicaId target, string key) =>
        _hints.Put(target, Token.Of(System.Text.Encoding.UTF8.GetBytes(key)), new HintValue(1, 0, 0));
}
