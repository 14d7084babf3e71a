using AkkaKv.Node;

namespace AkkaKv.Cli.Tests;

public sealed class IndexTextTests
{
    [Fact]
    public void Only_none_without_a_path_should_drop_an_index()
    {
        Assert.Equal("name=i&path=none", IndexText.QueryOf("i", "none", null));
        Assert.Equal("name=i&prefix=none&path=%24.a", IndexText.QueryOf("i", "none", "$.a"));
        Assert.Throws<CliException>(() => IndexText.QueryOf("i", "order/", null));
    }

    [Fact]
    public void Status_should_show_the_progress_of_an_index_until_it_is_ready()
    {
        var building = new IndexInfo { Name = "i", Prefix = "order/", Path = "$.a", Progress = 0.999 };

        var lines = IndexText.Describe(new ClusterStatus { Indexes = [building, building with { Prefix = "", IsReady = true }] });

        Assert.Collection(
            lines,
            first => Assert.StartsWith("The index i of $.a in 'order/' is 99% built", first, StringComparison.Ordinal),
            second => Assert.StartsWith("The index i of $.a in all keys is ready", second, StringComparison.Ordinal));
    }
}
