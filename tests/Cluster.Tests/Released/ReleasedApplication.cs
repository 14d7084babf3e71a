using System.Reflection;

namespace AkkaKv.Cluster.Tests;

/// <summary>An application that was built with the package <c>AkkaKv.Client</c> of the latest release, and that logs in.</summary>
internal sealed class ReleasedApplication : IAsyncDisposable
{
    private readonly Assembly _package;
    private readonly IAsyncDisposable _client;

    private ReleasedApplication(Assembly package, IAsyncDisposable client)
    {
        _package = package;
        _client = client;
    }

    public static async Task<ReleasedApplication> ConnectAsync(IEnumerable<Uri> endpoints, string user, string password)
    {
        var assemblies = new ReleasedAssemblies(await ReleasedBuild.FolderAsync(ReleasedBuild.Latest));
        var package = assemblies.LoadFromAssemblyName(new AssemblyName("AkkaKv.Client"));
        dynamic options = Activator.CreateInstance(package.GetType("AkkaKv.AkkaKvOptions", throwOnError: true)!)!;
        options.Endpoints = endpoints.Select(endpoint => endpoint.ToString()).ToList();
        options.Timeout = Eventually.Limit;
        options.User = user;
        options.Password = password;
        var client = Invoke<IAsyncDisposable>(package, "AkkaKvCluster", "Connect", [(object)options]);
        return new ReleasedApplication(package, client);
    }

    public Task PutAsync(string key, string value) => Call<Task>("AkkaKvClientExtensions", "PutAsync", key, value);

    public Task<bool> PutIfAbsentAsync(string key, string value) => Call<Task<bool>>("AkkaKvClientExtensions", "PutIfAbsentAsync", key, value);

    public Task<string?> GetValueAsync(string key) => Call<Task<string?>>("AkkaKvClientExtensions", "GetValueAsync", key);

    public Task<string> UpdateAsync(string key, Func<string?, string> change) =>
        Call<Task<string>>("AkkaKvUpdateExtensions", "UpdateAsync", key, change);

    public Task<long> AddAsync(string key, long by) => Call<Task<long>>("AkkaKvCounterExtensions", "AddAsync", key, by);

    public Task IncrementAsync(string key, long by) => Call<Task>("AkkaKvMergeableExtensions", "IncrementAsync", key, by);

    public Task<long> GetCounterAsync(string key) => Call<Task<long>>("AkkaKvMergeableExtensions", "GetCounterAsync", key);

    public Task AddToSetAsync(string key, string member) => Call<Task>("AkkaKvMergeableExtensions", "AddToSetAsync", key, member);

    public Task RemoveFromSetAsync(string key, string member) => Call<Task>("AkkaKvMergeableExtensions", "RemoveFromSetAsync", key, member);

    public Task<IReadOnlySet<string>> GetSetAsync(string key) => Call<Task<IReadOnlySet<string>>>("AkkaKvMergeableExtensions", "GetSetAsync", key);

    public IAsyncEnumerable<string> ListKeysAsync(string prefix) => Call<IAsyncEnumerable<string>>("AkkaKvListExtensions", "ListKeysAsync", prefix);

    public ValueTask DisposeAsync() => _client.DisposeAsync();

    /// <summary>Calls the overload of a static method that accepts the arguments. The type argument of a generic one is string.</summary>
    private static T Invoke<T>(Assembly package, string type, string name, object[] arguments)
    {
        var overload = package.GetType($"AkkaKv.{type}", throwOnError: true)!.GetMethods()
            .Where(method => method.Name == name && method.GetParameters().Length == arguments.Length)
            .Select(method => method.IsGenericMethodDefinition ? method.MakeGenericMethod(typeof(string)) : method)
            .Single(method => method.GetParameters().All(parameter => parameter.ParameterType.IsInstanceOfType(arguments[parameter.Position])));
        return (T)overload.Invoke(null, BindingFlags.DoNotWrapExceptions, binder: null, arguments, culture: null)!;
    }

    private T Call<T>(string type, string name, params object[] arguments) =>
        Invoke<T>(_package, type, name, [_client, .. arguments, CancellationToken.None]);
}
