using AkkaKv.Node.Tests;

namespace AkkaKv.Browser.Tests;

[Collection(ConsoleInBrowser.Name)]
[Soak("tools")]
public sealed class EventSourceTests(ConsoleInBrowser browser)
{
    [BrowserFact]
    public async Task Event_source_should_receive_changes_with_a_resume_token()
    {
        await using var cluster = await OneNode.StartAsync();
        await using var page = await browser.OpenAsync(cluster[0], "cluster");
        var received = await Eventually.CompletesAsync(
            page.Tab.EvaluateAsync<string[]>("""
                () => new Promise(resolve => {
                  const events = new EventSource('/kv:watch?prefix=user/');
                  events.addEventListener('caught-up', () => fetch('/kv/user/ann', { method: 'PUT', body: 'two\n\nlines' }));
                  events.addEventListener('put', event => {
                    events.close();
                    resolve([JSON.parse(event.data).value, event.lastEventId]);
                  });
                })
                """),
            "the page receives the put");
        Assert.Equal("two\n\nlines", received[0]);
        Assert.NotEmpty(received[1]);
    }
}
