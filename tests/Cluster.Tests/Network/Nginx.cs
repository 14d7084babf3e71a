using AkkaKv.Cli.Tests;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>An nginx process that balances requests over nodes: plainly at /, and with basic authentication and gzip at /store/.</summary>
internal sealed class Nginx : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly ChildProcess _process;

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
        _process = new([ExternalPrograms.Find("nginx")!, "-p", _folder.Path, "-c", configuration, "-e", _folder["error.log"]]);
    }

    public string Authority { get; } = $"127.0.0.1:{LoopbackPorts.Reserve()}";

    public static async Task<Nginx> StartAsync(IEnumerable<int> ports)
    {
        var nginx = new Nginx(ports);
        // nginx writes this file after it has started to listen.
        await Eventually.HoldsAsync(() => File.Exists(nginx._folder["nginx.pid"]) || !nginx._process.IsRunning, "nginx starts");
        if (!nginx._process.IsRunning) Assert.Fail(await File.ReadAllTextAsync(nginx._folder["error.log"]));
        return nginx;
    }

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        _folder.Dispose();
    }
}
