namespace AkkaKv.Node.Tests;

public sealed class RepeatedLinesTests
{
    private const string Refused = "Tried to associate with unreachable remote address [akka.tcp://akkakv@10.0.0.2:4053]. Reason: [refused]";

    private readonly RepeatedLines _lines = new();

    [Fact]
    public void Lasting_condition_should_be_logged_at_its_start_and_every_ten_minutes()
    {
        var logged = Enumerable.Range(0, 1300).Select(second => (second, _lines.Admit(Refused, second * 1000L)))
            .Where(line => line.Item2 is not null);

        Assert.Equal([(0, 0L), (600, 599L), (1200, 599L)], logged);
    }

    [Fact]
    public void Other_members_causes_and_outages_should_be_logged_at_once()
    {
        _lines.Admit(Refused, 0);

        Assert.Equal(0, _lines.Admit(Refused.Replace("4053", "4054", StringComparison.Ordinal), 1));
        Assert.Equal(0, _lines.Admit(Refused.Replace("refused", "timed out", StringComparison.Ordinal), 1));
        Assert.Equal(0, _lines.Admit(Refused, 120_000));
        Assert.All(Enumerable.Range(0, 2), _ => Assert.Equal(0, _lines.Admit("n2 is down", 120_000)));
    }

    [Fact]
    public void Probes_of_a_port_should_be_logged_once_per_host_up_to_a_limit()
    {
        Assert.Equal(1, Enumerable.Range(0, 100).Count(probe => _lines.Admit(Probe("10.0.0.9", probe), 0) is not null));
        Assert.Equal(256, Enumerable.Range(0, 1000).Count(probe => _lines.Admit(Probe($"host-{probe}", probe), 0) is not null));

        static string Probe(string host, int number) =>
            $"TLS handshake failed on channel [10.0.0.1:4053->{host}:{50_000 + number}](Id={number:x8}): not an SSL/TLS record: {number:x4}";
    }
}
