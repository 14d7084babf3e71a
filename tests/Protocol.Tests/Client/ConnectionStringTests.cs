namespace AkkaKv.Protocol.Tests;

public sealed class ConnectionStringTests
{
    private const string Address = "https://127.0.0.1:1";

    [Theory]
    [InlineData(";User=ann;Password=hunter", "hunter")]
    [InlineData("; password = hun,ter@=\"2 ; USER = ann;", "hun,ter@=\"2")]
    [InlineData(";User=ann;Password=\" hun;User=\"\"ter \" ;", " hun;User=\"ter ")]
    public void Login_should_be_read_and_removed_from_the_endpoints(string options, string password)
    {
        var connected = new AkkaKvOptions { Endpoints = [Address + options] }.Connected();

        Assert.Equal((Address, "ann", password), (Assert.Single(connected.Endpoints), connected.User, connected.Password));
        Assert.DoesNotContain("hun", $"{connected} {ConnectionString.Parse(Address + options)}", StringComparison.Ordinal);
    }

    [Fact]
    public void Options_should_complete_a_connection_string()
    {
        var id = Guid.NewGuid();
        var options = new AkkaKvOptions { Endpoints = [$"{Address};ClusterId={id};User=ann;CaFile=ca.crt"], Password = "hunter" }.Connected();

        options.Check();
        Assert.Equal((id, "ann", "hunter", "ca.crt"), (options.ClusterId, options.User, options.Password, options.CaFile));
    }

    [Fact]
    public void Semicolon_in_a_url_should_not_start_the_options()
    {
        const string url = "https://gate:a;b=c@127.0.0.1:1/kv;v=1";

        Assert.Equal(url, ConnectionString.Parse($"{url};User=ann").Endpoints);
    }

    [Theory]
    [InlineData(";Password=hunter", "User is not")]
    [InlineData("/;Pwd=hunter", "unknown option")]
    [InlineData(";User=ann;Password=a;hunter=2", "unknown option")]
    [InlineData(";User=ann;Password=a;hunter", "malformed option")]
    [InlineData(";User=ann;Password= \"hunter", "malformed option")]
    [InlineData(";User=ann;Password=\"a\"hunter", "malformed option")]
    [InlineData(";User=ann;Password=hunter;Password=hunter", "repeated option")]
    [InlineData(";ClusterId=hunter", "not a GUID")]
    public void Invalid_options_should_be_rejected_without_showing_them(string options, string problem)
    {
        var error = Assert.Throws<ArgumentException>(() => AkkaKvCluster.Connect(Address + options));

        Assert.Contains(problem, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter", error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Two_passwords_should_be_rejected_without_showing_them()
    {
        var options = new AkkaKvOptions { Endpoints = [$"{Address};User=ann;Password=hunter1"], Password = "hunter2" };

        var error = Assert.Throws<ArgumentException>(() => AkkaKvCluster.Connect(options));

        Assert.StartsWith("Password has different values", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Address, "missing.crt", "Cannot read the CaFile")]
    [InlineData(Address, "AkkaKv.Protocol.Tests.deps.json", "has no certificate")]
    [InlineData("127.0.0.1:1", "missing.crt", "would not be encrypted")]
    public void Unusable_ca_file_should_be_rejected(string address, string file, string problem)
    {
        var text = $"{address};CaFile={Path.Combine(AppContext.BaseDirectory, file)}";

        Assert.Contains(problem, Assert.Throws<ArgumentException>(() => AkkaKvCluster.Connect(text)).Message, StringComparison.Ordinal);
    }
}
