using System.Diagnostics;
using AkkaKv.Cli.Tests;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>An nginx process that balances requests over nodes: plainly at /, and with basic authentication and gzip at /store/.</summary>
internal sealed class Nginx : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Process _process;

    private Nginx(IEnumerable<int> ports)
    {
        _folder.Write("users", "ann:{PLAIN}pass/word\n");
        var configuration = _folder.Write("nginx.conf", $$"""
            daemon off;
            master_process off;
            pid nginx.pid;
            events { }
            http {
              access_log off;
              client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
              upstream akkakv { {{string.Concat(ports.Select(port => $"server 127.0.0.1:{port}; "))}} }
              server {
                listen {{Authority}};
                location / { proxy_pass http://akkakv; }
                location /store/ {
                  proxy_pass http://akkakv/;
                  proxy_http_version 1.1;
                  proxy_set_header Host $host;
                  proxy_set_header X-Forwarded-For $remote_addr;
                  auth_basic store; auth_basic_user_file users;
                  gzip on; gzip_types *; gzip_min_length 1;
                }
              }
            }
            """);
        _process = Process.Start(ExternalPrograms.Find("nginx")!, ["-p", _folder.Path, "-c", configuration, "-e", _folder["error.log"]]);
    }

    public string Authority { get; } = $"127.0.0.1:{LoopbackPorts.Reserve()}";

    public static async Task<Nginx> StartAsync(IEnumerable<int> ports)
    {
        var nginx = new Nginx(ports);
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        // nginx writes this file after it has started to listen.
        while (!File.Exists(nginx._folder["nginx.pid"]) && await polls.WaitForNextTickAsync())
        {
            if (nginx._process.HasExited) Assert.Fail(await File.ReadAllTextAsync(nginx._folder["error.log"]));
        }

        return nginx;
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _folder.Dispose();
    }
}
