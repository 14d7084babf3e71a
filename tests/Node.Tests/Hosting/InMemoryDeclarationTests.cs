using AkkaKv.Protocol;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaKv.Node.Tests;

public sealed class InMemoryDeclarationTests
{
    [Fact]
    public async Task Host_should_declare_at_startup_and_the_rules_should_then_be_enforced()
    {
        await using var kv = new InMemoryAkkaKv();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IAkkaKvClient>(kv)
            .AddAkkaKvDeclarations(new AkkaKvDeclarations().Strong("counter/").Index("by-user", "session/", "$.user"));
        using var host = builder.Build();
        await kv.AddAsync("undeclared", 1);

        await host.StartAsync();

        await kv.AddAsync("counter/a", 1);
        await Assert.ThrowsAsync<AkkaKvException>(() => kv.AddAsync("undeclared", 1));
        await kv.SendAsync(new Put("session/1", """{"user":"ann"}"""));
        Assert.Single(Assert.IsType<KeyPage>(await kv.SendAsync(new QueryIndex("by-user") { EqualTo = "ann" })).Rows);
        await host.StopAsync();
    }

    [Fact]
    public async Task New_cluster_should_have_the_default_rules_unless_their_prefixes_have_others()
    {
        var checkOnly = new AkkaKvDeclarationOptions { CheckOnly = true };
        await using var plain = new InMemoryAkkaKv();
        await using var declared = InMemoryAkkaKv.WithDeclarations(new AkkaKvDeclarations().LastWriteWins("counter/"));

        await plain.DeclareAsync(new AkkaKvDeclarations().Strong("lock/").Strong("counter/"), checkOnly);
        await declared.DeclareAsync(new AkkaKvDeclarations().Strong("lock/").LastWriteWins("counter/"), checkOnly);
        await Assert.ThrowsAsync<AkkaKvException>(() => declared.AddAsync("counter/a", 1));
    }

    [Fact]
    public async Task Check_should_list_only_what_is_missing_and_change_nothing()
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["lock/"]);
        var wanted = new AkkaKvDeclarations().Strong("lock/a/").Feed("product/", TimeSpan.FromDays(1));

        for (var attempt = 0; attempt < 2; attempt++)
        {
            var error = await Assert.ThrowsAsync<AkkaKvDeclarationException>(() => kv.DeclareAsync(wanted, new() { CheckOnly = true }));
            Assert.Equal(
                ["akkakv cluster rule akkakv-consumers/ strong", "akkakv cluster feed product/ 24h", "akkakv cluster commit"],
                error.Commands);
            Assert.All(error.Commands, command => Assert.Contains(command, error.Message, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task Declared_policies_should_resolve_concurrent_writes()
    {
        await using var kv = InMemoryAkkaKv.WithDeclarations(new AkkaKvDeclarations().LastWriteWins("last/").KeepConcurrent("all/"));
        await using (var minority = kv.Partition())
        {
            await kv.PutAsync("last/a", 1);
            await minority.PutAsync("last/a", 2);
        }

        await kv.PutAsync("all/a", 1);
        await kv.PutAsync("all/a", 2);

        Assert.Equal(2, await kv.GetValueAsync<int>("last/a"));
        Assert.Equal(2, Assert.IsType<Found>(await kv.SendAsync(new Get("all/a"))).Versions.Length);
    }

    [Fact]
    public void Invalid_declarations_should_be_refused_when_they_are_made()
    {
        Assert.Throws<ArgumentException>(() => new AkkaKvDeclarations().Strong("a/").LastWriteWins("a/"));
        Assert.Throws<ArgumentException>(() => new AkkaKvDeclarations().Index("i", "a/", "user"));
        Assert.Throws<ArgumentException>(() => new AkkaKvDeclarations().Feed("a/", TimeSpan.Zero));
        Assert.Throws<InvalidOperationException>(() => new ServiceCollection().AddAkkaKvDeclarations(new AkkaKvDeclarations()));
    }
}
