using System.Globalization;
using System.Reflection;
using AkkaKv.Cli.Tests;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Packs the test build and installs the packages in an empty folder, as a user would.</summary>
[Trait("Category", "Slow")]
public sealed class PackageTests
{
    [Fact]
    [Trait("Category", "Soak")]
    public async Task Packages_should_do_their_main_job_in_an_empty_folder()
    {
        using var folder = new TemporaryFolder();
        var configuration = typeof(PackageTests).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;
        var packages = folder["packages"];
        // The tests reference only the newest target framework.
        foreach (var project in (string[])["src/Protocol", "src/Testing", "src/DistributedLock"])
            await Command.RunAsync(Command.Repository, "dotnet", "build", project, "-c", configuration, "-f", "net8.0", "--no-restore");
        await Command.RunAsync(Command.Repository, "dotnet", "pack", "AkkaKv.sln", "-c", configuration, "--no-build", "-o", packages, "-nologo", "-v", "quiet");
        Assert.Equal(
            ["AkkaKv.Cli", "AkkaKv.Client", "AkkaKv.Core", "AkkaKv.DistributedLock", "AkkaKv.Hosting", "AkkaKv.Node", "AkkaKv.Storage", "AkkaKv.Testing"],
            Directory.EnumerateFiles(packages, "*.nupkg").Select(path => Path.GetFileName(path).Split(".0.", 2)[0]).Order(StringComparer.Ordinal));

        await Command.RunAsync(folder.Path, "dotnet", "tool", "install", "AkkaKv.Cli", "--tool-path", "tool", "--source", packages);
        Assert.StartsWith("0.", await Command.RunAsync(folder.Path, folder["tool/akkakv"], "--version"), StringComparison.Ordinal);

        // Servers: the engine alone, a node in a host, the clients with and without Akka.
        Assert.StartsWith("red blue", await RunAsync(folder, "server", "net10.0", ["AkkaKv.Node", "AkkaKv.Hosting", "AkkaKv.Storage"], """"
            using System.Text;
            using AkkaKv;
            using AkkaKv.Node;
            using AkkaKv.Protocol;
            using AkkaKv.Storage;

            await using (LsmStore store = LsmStore.Open(Path.Combine(args[0], "store"), new StorageOptions(), LocalFileSystem.Instance))
            {
                var batch = new WriteBatch();
                batch.Put("apple"u8, "red"u8);
                await store.CommitAsync(batch);
                Console.Write(Encoding.UTF8.GetString(store.Get("apple"u8)!.Value.Span) + " ");
            }

            var node = await AkkaKvNode.StartAsync(NodeSettings.FromHocon($$"""
                akkakv {
                  node { name = "n1", data-directory = "{{Path.Combine(args[0], "node")}}" }
                  cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }
                  remote.port = {{args[1]}}
                  http.port = 0
                }
                """));
            await node.WhenServing;
            var patience = TimeSpan.FromMinutes(1);
            await using (var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [node.HttpAddress.ToString()], Timeout = patience }))
                await kv.PutAsync("plum", "blue");
            await using (var kv = AkkaKvClient.Connect([$"127.0.0.1:{args[1]}"], new AkkaKvClientOptions { Timeout = patience }))
                Console.Write(await kv.GetAsync<string>("plum"));
            await node.StopAsync();
            """", LoopbackPorts.Reserve().ToString(CultureInfo.InvariantCulture)), StringComparison.Ordinal);

        // An application without Akka, and its tests.
        Assert.Equal("2 siblings", await RunAsync(folder, "application", "net10.0", ["AkkaKv.Testing"], """
            using AkkaKv;
            using AkkaKv.Testing;
            using Microsoft.Extensions.DependencyInjection;

            new ServiceCollection().AddAkkaKvClient().AddAkkaKvDistributedCache();
            await using var kv = new InMemoryAkkaKv();
            await using (var other = kv.Partition()) await Task.WhenAll(kv.PutAsync("name", "john"), other.PutAsync("name", "jane"));
            Console.Write($"{(await kv.GetEntryAsync<string>("name")).Siblings.Count} siblings");
            """));
        Assert.Empty(Directory.EnumerateFiles(folder["application"], "Akka.dll", SearchOption.AllDirectories));

        // A .NET 8 application in C# 12, on the .NET 8 runtime.
        await using var cluster = await ProcessCluster.StartAsync("""akkakv.cluster.consistency.strong = ["lock/"]""");
        string[] clientPackages = ["AkkaKv.Hosting", "AkkaKv.DistributedLock", "AkkaKv.Testing"];
        Assert.Equal(".NET 8: (1, a) john locked", await RunAsync(folder, "previous", "net8.0", clientPackages, """
            using AkkaKv;
            using AkkaKv.DistributedLock;
            using AkkaKv.Protocol;

            var timeout = TimeSpan.FromMinutes(1);
            await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [args[1]], Timeout = timeout });
            await kv.PutAsync("pair", (1, "a"), new AkkaKvWriteOptions { Timeout = timeout });
            await kv.PutManyAsync(new Dictionary<string, string> { ["name"] = "john" });
            await using var akka = AkkaKvClient.Connect([args[2]], new AkkaKvClientOptions { Timeout = timeout });
            Console.Write($".NET {Environment.Version.Major}: {await kv.GetAsync<(int, string)>("pair")} {await akka.GetAsync<string>("name")}");
            await using (await new AkkaKvLockProvider(kv, "lock/").CreateLock("job").AcquireAsync()) Console.Write(" locked");
            """, cluster.AddressOf(0).ToString(), cluster.Contacts[0]));
    }

    /// <summary>Runs a program over installed packages, and returns what it printed. Its first argument is a folder for its data.</summary>
    private static async Task<string> RunAsync(
        TemporaryFolder folder, string name, string framework, string[] packages, string program, params string[] arguments)
    {
        // Restore dependencies from the machine's cache, but keep the new packages out of it.
        var cache = Environment.GetEnvironmentVariable("NUGET_PACKAGES") ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        Directory.CreateDirectory(folder[name]);
        await File.WriteAllTextAsync(folder[$"{name}/App.csproj"], $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>{framework}</TargetFramework>
                <SelfContained Condition="'{framework}' == 'net8.0'">true</SelfContained>
                <ImplicitUsings>enable</ImplicitUsings>
                <RestoreAdditionalProjectSources>{folder["packages"]}</RestoreAdditionalProjectSources>
                <RestorePackagesPath>{folder["cache"]}</RestorePackagesPath>
                <RestoreFallbackFolders>{cache}</RestoreFallbackFolders>
              </PropertyGroup>
              <ItemGroup>
                {string.Concat(packages.Select(package => $"<PackageReference Include=\"{package}\" Version=\"0.*\" />"))}
              </ItemGroup>
            </Project>
            """);
        await File.WriteAllTextAsync(folder[$"{name}/Program.cs"], program);
        return (await Command.RunAsync(folder[name], "dotnet", ["run", "--", folder[$"{name}-data"], .. arguments])).Trim();
    }
}
