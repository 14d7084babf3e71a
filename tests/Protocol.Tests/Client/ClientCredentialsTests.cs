using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Protocol.Tests;

public sealed class ClientCredentialsTests
{
    private const string A = "10.0.0.1:4063";
    private const string B = "10.0.0.2:4063";
    private const string C = "10.0.0.3:4063";

    private static readonly AkkaKvClientOptions Ann = new() { User = "ann", Password = "hunter22" };

    [Theory]
    [InlineData("http://proxy/store")]
    [InlineData(A)]
    public void Password_should_go_only_to_nodes_of_the_configured_cluster(string contact)
    {
        var nodes = new FakeNodes(Ann, contact);
        var ring = FakeNodes.RingOf(1, A, B, C, "10.0.0.4:4063");
        if (contact == A)
        {
            nodes.Welcome(A);
            nodes.Respond(nodes.Next<ClientRingQuery>(), ring);
        }
        else
        {
            nodes.RespondToProbe();
            nodes.RespondToBatch(ring);
        }

        Assert.All(nodes.Hellos.Values, hello => Assert.Empty(hello.Credentials));

        nodes.Welcome(B);
        nodes.ClusterId = Guid.NewGuid();
        nodes.Welcome(C);

        Assert.Equal("ann:hunter22", nodes.Logins[B]);
        Assert.DoesNotContain(C, nodes.Logins.Keys);
        Assert.DoesNotContain(nodes.Dispatcher.Links.OpenLanes, lane => lane.Address == C);
    }

    [Fact]
    public void Node_of_an_unsupported_release_should_not_get_the_password()
    {
        var nodes = new FakeNodes(Ann, A) { Features = [] };
        nodes.Welcome(A);
        Assert.Empty(nodes.Logins);
    }

    [Fact]
    public void Denied_write_should_not_be_retried()
    {
        var nodes = FakeNodes.Linked(Ann, A, B);
        var put = nodes.Put(0, 2);
        nodes.Respond(nodes.Next<Put>(), new Forbidden("No."));
        Assert.IsType<Forbidden>(FakeNodes.ReplyOf(put));
        nodes.Advance(TimeSpan.FromSeconds(1));
        Assert.Empty(nodes.TakeSent());
    }

    [Fact]
    public void Login_should_leave_the_authorization_header_to_a_proxy_and_not_follow_a_redirect()
    {
        var login = ClientCredentials.Of("ann", "hunter22")!;
        var proxy = Assert.Single(HttpEndpoint.Parse(["https://gate:keeper@kv.example/"]));
        using var proxied = proxy.CreateRequest(HttpMethod.Post, proxy.BatchUri, login);
        Assert.Equal(Convert.ToBase64String("gate:keeper"u8), proxied.Headers.Authorization?.Parameter);
        Assert.Equal($"Basic {Convert.ToBase64String("ann:hunter22"u8)}", proxied.Headers.GetValues(HttpEndpoint.LoginHeader).Single());

        using var redirected = proxy.CreateRequest(HttpMethod.Post, new Uri("https://other.example/kv:batch"), login);
        Assert.Empty(redirected.Headers);
    }

    [Theory]
    [InlineData("ann", null)]
    [InlineData(null, "hunter22")]
    [InlineData("ann:hunter22", "hunter22")]
    public void Incomplete_login_should_be_rejected_without_showing_the_password(string? user, string? password)
    {
        var options = new AkkaKvOptions { Endpoints = ["127.0.0.1:1"], User = user, Password = password };
        Assert.DoesNotContain("hunter", Assert.Throws<ArgumentException>(options.Check).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Login_should_be_read_from_the_configuration()
    {
        var configuration = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["ConnectionStrings:kv"] = "127.0.0.1:1",
            ["AkkaKv:Client:User"] = "ann",
            ["AkkaKv:Client:Password"] = "hunter22",
        }).Build();
        using var services = new ServiceCollection().AddSingleton<IConfiguration>(configuration).BuildServiceProvider();
        var options = ClientConfiguration.Read(services, "kv", ClientConfiguration.Section, null);
        Assert.Equal(("ann", "hunter22"), (options.User, options.Password));
    }

    [Fact]
    public void Text_of_options_and_hellos_should_omit_the_password()
    {
        var hello = new LaneHello(Guid.Empty, default, "client", 7, 0, 0) { Credentials = "ann:hunter22" };
        Assert.DoesNotContain("hunter", $"{Ann} {Ann.ToSettings()} {hello} {new LaneWelcome(7, hello)}", StringComparison.Ordinal);
    }
}
