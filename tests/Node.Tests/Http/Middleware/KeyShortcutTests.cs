using AkkaKv.Protocol;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Node.Tests;

public sealed class KeyShortcutTests
{
    [Theory]
    [InlineData("GET", "/cluster/status", 0)]
    [InlineData("GET", "/kv/", 0)]
    [InlineData("POST", "/kv:get", 10)]
    [InlineData("PUT", "/kv/large", Admission.LargeBytes)]
    public async Task Handler_that_may_be_slow_should_not_run_on_the_loop(string method, string path, int bytes)
    {
        using var loop = new EventLoop("test");
        using var services = new ServiceCollection().BuildServiceProvider();
        var ranOn = new TaskCompletionSource<EventLoop?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var shortcut = new KeyShortcut(services, _ =>
        {
            ranOn.SetResult(EventLoop.Current);
            return Task.CompletedTask;
        });
        var http = new DefaultHttpContext { Request = { Method = method, Path = path, ContentLength = bytes } };

        loop.Post(context => _ = shortcut.InvokeAsync((HttpContext)context), http);

        Assert.Null(await Eventually.CompletesAsync(ranOn.Task, "the handler has run"));
    }
}
