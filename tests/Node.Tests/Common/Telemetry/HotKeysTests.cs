using System.Text;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class HotKeysTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void Keys_with_many_requests_should_be_found_among_thousands()
    {
        var keys = new HotKeys(_time);
        for (var request = 0; request < 10_000; request++) Note(keys, request % 10 == 0 ? "first" : request % 25 == 1 ? "second" : $"{request}");
        Assert.Empty(keys.Latest);

        _time.Advance(TimeSpan.FromSeconds(10));
        var found = keys.Latest;
        Assert.Equal(["first", "second"], found.Select(key => Encoding.UTF8.GetString(key.Key.Span)));
        Assert.InRange(found[0].PerSecond, 1000 * HotKeys.SampledOneIn / 10, 1200 * HotKeys.SampledOneIn / 10);
    }

    [Fact]
    public void Keys_should_be_forgotten_when_requests_stop()
    {
        var keys = new HotKeys(_time);
        for (var request = 0; request < 100; request++) Note(keys, "a");
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Single(keys.Latest);
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Empty(keys.Latest);
    }

    [Fact]
    public void Equal_load_should_have_no_hot_keys()
    {
        var keys = new HotKeys(_time);
        for (var request = 0; request < 10_000; request++) Note(keys, $"{request % 1000}");
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Empty(keys.Latest);
    }

    private static void Note(HotKeys keys, string key) => keys.Note(Encoding.UTF8.GetBytes(key));
}
